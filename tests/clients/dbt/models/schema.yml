models:
  - name: totals
    description: Today's sales
    columns:
      - name: city
        description: Where it's sold
        data_tests: [unique, not_null]
