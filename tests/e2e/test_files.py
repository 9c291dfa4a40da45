"""Files whose columns are not what their first records say; their names; and the gateway's memory."""
import gzip
import os
import tempfile

from harness import main, temporary

CLUSTER = None
HOME = temporary()
LATE = 20700  # DuckDB looks at the first 20,480 records


def write(name, text):
    path = os.path.join(HOME, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with (gzip.open if name.endswith(".gz") else open)(path, "wt", encoding="utf-8") as f:
        f.write(text)
    return path


def rows(query):
    return CLUSTER.csv(query)[1]


def test_patterns_find_the_files_that_duckdb_finds():
    for name in ("a.csv", "B.csv", ".hidden.csv", "a b.csv", "a.csv.old", "a10.csv", "a2.csv", "d.csv/x.csv", "ä.tsv"):
        write(f"patterns/{name}", f"n\n{name}\n")
    os.symlink("a.csv", f"{HOME}/patterns/link.txt")
    for pattern in ("*.csv", "a*", "*", ".*", "*a*.c*v", "*.tsv", "*.txt", "./*.csv", "/a*.csv", "*/*.csv", "a?.csv"):
        CLUSTER.check_against_oracle(f"FROM read_csv('{HOME}/patterns/{pattern}', header=true, filename=true)",
                                     ordered=True)


def test_patterns_over_directories_and_links():
    for name in ("a.csv", "z.csv", "[x].csv", "a/1.csv", "a/b/2.csv", "a-b/3.csv", "d.csv/4.csv"):
        write(f"tree/{name}", "n\n1\n")
    for link, target in (("linked", "a"), ("link.csv", "a.csv"), ("broken.csv", "nothing")):
        os.symlink(target, f"{HOME}/tree/{link}")
    for pattern in ("*/*.csv", "**", "**/*.csv", "a/**/2.csv", "**/b/*", "[!a].csv", "[^a].csv", "[x].csv",
                    "a/../*/1.csv",
                    "linked/**"):
        CLUSTER.check_against_oracle(f"FROM read_csv('{HOME}/tree/{pattern}', filename=true)", ordered=True)
    done = CLUSTER.cli("sql", "-o", "csv", "SELECT filename FROM '../../z*.csv'", cwd=f"{HOME}/tree/a/b")
    assert done.stdout == "filename\n../../z.csv\n", done.stdout + done.stderr


def test_json_with_an_empty_key_has_columns():
    records = [r'{"a": "\"\":", "" : 1, "A": [5], "day": "31-12-2024", "s": {"": 2}}', '{"": null, "a": ""}', '{"": 3}']
    wanted = [('"":', "1", "[5]", "2024-12-31", '{"":2}'), ("", None, None, None, None), (None, "3", None, None, None)]
    for name, text in (("empty.jsonl", "\n".join(records)), ("empty.json.gz", f"[{','.join(records)}]")):
        got = CLUSTER.csv(f"FROM '{write(name, text)}'")
        assert got == (("a", "C1", "A_1", "day", "s"), wanted), got
    path = write("k=7/empty.jsonl", "".join(f'{{"": {n}, "n": {n}}}\n' for n in range(LATE)))
    assert rows(f"SELECT count(*), max(k) FROM '{path}' WHERE C0 = n AND n >= 700") == [("20000", "7")]


def test_a_call_of_a_reader_has_the_columns_of_its_file():
    path = write("called.json", '{"": 1, "n": null, "at": "2020-01-01T00:00:00Z"}')
    for table in (f"'{path}'", f"read_json('{path}')"):
        assert CLUSTER.csv(f"FROM {table}")[0] == ("C0", "n", "at")
        assert [row[1] for row in rows(f"DESCRIBE FROM {table}")] == ["BIGINT", "JSON", "TIMESTAMP"]
    path = write("called.csv", "n\n1\n")
    assert rows(f"DESCRIBE SELECT read_csv.n FROM read_csv('{path}')")[0][:2] == ("n", "BIGINT")


def test_csv_with_a_space_after_the_delimiter():
    path = write("spaced.csv", "name, city, n\nAnn, Leeds, 1\nBob, New York, 2\n")
    for sql in (f"SELECT n FROM '{path}' WHERE city = 'Leeds'", f"CREATE TABLE spaced AS FROM '{path}'"):
        done = CLUSTER.cli("sql", sql)
        assert done.stderr.count("\"city\" begin with a space; use read_csv's delim=', '") == 1, done.stderr
    assert "space" not in CLUSTER.cli("sql", f"FROM read_csv('{path}', delim=',')").stderr
    done = CLUSTER.cli("sql", "-o", "csv", f"SELECT n FROM read_csv('{path}', delim=', ') WHERE city = 'Leeds'")
    assert done.stdout.split() == ["n", "1"] and "space" not in done.stderr, done


def test_json_keys_and_types_that_come_late():
    text = "".join(f'{{"n": {i}}}\n' for i in range(LATE))
    text += '{"n": 0.25, "note": "spare"}\n{"n": -1, "Note": "other"}\n'
    for name in ("late.jsonl", "late.json.gz"):
        path = write(name, text)
        query = f"SELECT count(*) AS a, min(n) AS b, count(*) FILTER (n = 0.25) AS c, max(note) AS d FROM '{path}'"
        assert rows(query) == [(str(LATE + 2), "-1.0", "1", "spare")], rows(query)
        assert rows(f"SELECT \"Note_1\" AS x FROM '{path}' WHERE n = -1") == [("other",)]


def test_json_without_line_ends():
    path = write("stream.json", '{"n": 1, "s": "}{"}{"n": 20000000000000000000000}\n\n{"n": 3}')
    assert rows(f"SELECT n FROM '{path}' ORDER BY n") == [("1",), ("3",), ("20000000000000000000000",)]
    code, sentence = CLUSTER.error(f"SELECT * FROM '{write('cut.json', '[{}, {')}'")
    assert code == 1 and "cut.json is not valid JSON: it ends in the middle of line 1" in sentence, sentence


def test_json_options_of_the_user():
    path = write("faults.jsonl", '{"id": 1, "tag": "a"}\n{"id": 2 "tag": "b"}\n{"id": 3, "tag": {"": 5}}\n')
    for function in ("read_ndjson", "read_json_auto"):
        assert rows(f"SELECT count(*) AS n, sum(id) AS s FROM {function}('{path}', ignore_errors=true)") == [("3", "4")]
    path = write("whole.json", '{"id": 7}')
    whole = f"read_json('{path}', records='false', columns={{'it': 'JSON'}})"
    assert rows(f"SELECT it->>'$.id' AS id FROM {whole}") == [("7",)]


def test_parquet_files_with_other_columns():
    for number, query in enumerate(("SELECT 1::INTEGER AS a, 'x' AS b", "SELECT 'y' AS b, 2.5 AS a, true AS c")):
        CLUSTER.csv(f"COPY ({query}) TO '{HOME}/other{number}.parquet'")
    for files in (f"'{HOME}/other*.parquet'", f"read_parquet('{HOME}/other*.parquet')"):
        assert rows(f"SELECT sum(a) AS a, max(b) AS b, max(c) AS c FROM {files}") == [("3.5", "y", "true")]


def test_numbers_and_dates_that_are_text_are_said():
    def warnings(values, query="SELECT max(v) FROM '{}'"):
        path = write("doubt.csv", "k,v\n" + "".join(f"k{i},{v}\n" for i, v in enumerate(values)))
        return [w.replace(path, "FILE") for w in CLUSTER.sql(query.format(path)).warnings]

    for odd in ('"1,250.75"', "$40", "(3.10)", "n/a", "#DIV/0!", "7 %", "3.10-", "\u22125"):
        said = warnings(["9.5", "10", odd])
        shown = '"' + odd.strip('"') + '"'
        wanted = f'FILE: the column "v" is sorted and compared as text, not as numbers, because line 4 has {shown}'
        assert len(said) == 1 and wanted in said[0], said
    for dates in (["3 Feb 2024", "11 Mar 2024"], ["01/02/2024", "03/04/2024"]):
        said = warnings(dates)
        assert len(said) == 1 and f'not as dates, because line 2 has "{dates[0]}"' in said[0], said
    for meant in (["9.5", "10"], ["007", "120", "450"], ["10.0.0.1", "192.168.100.200"], ["a", "b", "3"],
                  ["1.2.3", "1.10.0"]):
        assert warnings(meant) == [], meant
    assert warnings(["1", "2", "n/a"], "SELECT max(k) FROM '{}'") == []
    assert warnings(["1", "2", "n/a"], "SELECT max(v) FROM read_csv('{}', types={{'v': 'VARCHAR'}})") == []


def test_a_line_of_sums_and_one_of_spaces_are_said():
    path = write("sums.csv", "shop,sold\nnorth,4\nsouth,5\nTotal,9\n")
    answer = CLUSTER.sql(f"SELECT sum(sold)::INT FROM '{path}'")
    assert answer.rows == [(18,)] and 'the last line begins with "Total"' in answer.warnings[0], answer.document
    path = write("spaces.csv", "shop,sold,day\nnorth,4,1\n   \nsouth,5,2\neast,1,3\n")
    assert "line 3 holds nothing but spaces" in CLUSTER.error(f"FROM '{path}'")[1]
    assert rows(f"SELECT sum(sold) FROM read_csv('{path}', ignore_errors=true)") == [("10",)]


def test_a_hash_in_a_value_is_no_comment():
    for name, text, wanted in (
            ("above.csv", "# saved today\n# by Ann\nid,n,colour\n1,5,#ff0000\n2,6,red #1\n",
             [("1", "5", "#ff0000"), ("2", "6", "red #1")]),
            ("above.csv.gz", "# a, b\r\n\r\n# c\r\nid,n,link\r\n1,5,a.html#top\r\n2,6,C#\r\n",
             [("1", "5", "a.html#top"), ("2", "6", "C#")]),
            ("errors.csv", "id,n\n1,5\n#N/A,7\n2,#N/A\n3,4\n", [("1", "5"), ("#N/A", "7"), ("2", "#N/A"), ("3", "4")]),
            ("first.csv", "id,n\n1,5\n#REF!,7\n3,4\n", [("1", "5"), ("#REF!", "7"), ("3", "4")]),
            ("quoted.csv", 'id,n,flat\n1,5,"Flat #4\n#5"\n# moved\n2,6,none\n',
             [("1", "5", "Flat #4\n#5"), ("2", "6", "none")])):
        assert rows(f"FROM '{write('hashes/' + name, text)}'") == wanted, name
    path = write("hashes/late.csv", "id,n\n" + "1000000,1\n" * 9000 + "#DIV/0!,1\n")
    assert rows(f"SELECT sum(n) FROM '{path}'") == [("9001",)]
    for day, flat in ((1, "two"), (2, "Flat #4")):
        write(f"hashes/days/{day}.csv", f"# day {day}\n# by Ann\nid,n,flat\n1,5,one\n2,6,{flat}\n")
    assert rows(f"SELECT count(*), min(flat) FROM '{HOME}/hashes/days/*.csv'") == [("4", "Flat #4")]


def test_comments_between_records():
    def asked(text, options=""):
        answer = CLUSTER.sql(f"SELECT sum(n)::INT FROM read_csv('{write('notes.csv', 'id,flat,n' + text)}'{options})")
        return answer.rows[0][0], [w.split("notes.csv, ")[1].split(";")[0] for w in answer.warnings]

    assert asked("\n1,a,5\n# moved\n2,b,6\n") == (11, [])
    assert asked("\n1,a,5\n#2,b,6\n3,c,7\n") == (12, ["line 3: a record that begins with # is left out as a comment"])
    assert asked("\nx,a,5\n# one, two, three\n#moved\ny,b,6\n") == (11, [])
    assert asked("\n1,a,5\n#2,b,6\n3,c,7\n", ", comment='#'") == (12, [])
    assert asked("\n1,a,5 # new\n# old\n2,b,6\n") == (11, ["line 2: the text after # is left out as a comment"])
    path = write("both.csv", "id,n,flat\n1,5,Flat #4\n# moved\n2,6,none\n")
    code, sentence = CLUSTER.error(f"FROM '{path}'")
    assert code == 1 and "line 3 looks like a comment, but in line 2 # is part of a value" in sentence, sentence
    crowded = write("crowded.csv", "#\n# new\nid,n,link\n5,6,a.html#top\n7,9,north\n8,#DIV/0!,x\n# end\n")
    assert "line 7 looks like a comment" in CLUSTER.error(f"FROM '{crowded}'")[1]
    assert rows(f"SELECT flat FROM read_csv('{path}', comment='', ignore_errors=true)") == [("Flat #4",), ("none",)]
    assert rows(f"SELECT flat FROM read_csv('{path}', comment='#')") == [("Flat ",), ("none",)]


def test_filename():
    write("names/a.csv", "id,x\n1,p\n2,q\n")
    write("names/b.json", '{"id": 3, "x": "r"}\n')
    write("names/own.csv", "id,filename\n4,mine\n")

    def ask(query):
        done = CLUSTER.cli("sql", "-o", "csv", query, cwd=HOME)
        return done.stdout.splitlines()[1:] or done.stderr

    assert ask("SELECT *, filename FROM 'names/a.csv' ORDER BY id") == ["1,p,names/a.csv", "2,q,names/a.csv"]
    assert ask("SELECT * FROM 'names/a.csv' WHERE filename LIKE '%a.csv' AND id = 2") == ["2,q"]
    assert ask("SELECT a.*, b.filename FROM 'names/a.csv' a JOIN read_json('names/b.json') b ON a.id + 2 = b.id") == \
        ["1,p,names/b.json"]
    assert ask("SELECT * FROM 'names/own.csv' WHERE filename = 'mine'") == ["4,mine"]


def test_functions_of_files():
    """Their paths begin where the user is, not where the task runs."""
    home = temporary()
    os.mkdir(f"{home}/notes")
    for name, text in (("a", "one"), ("b", "three")):
        with open(f"{home}/notes/{name}.txt", "w", encoding="utf-8") as f:
            f.write(text)
    for query, wanted in (("SELECT filename, content, size FROM read_text('notes/*.txt') ORDER BY 1",
                           "filename,content,size\nnotes/a.txt,one,3\nnotes/b.txt,three,5\n"),
                          ("SELECT f FROM glob('notes/' || 'b*') g(f)", "f\nnotes/b.txt\n"),
                          ("SELECT sum(size) AS n FROM read_blob(['./notes/a.txt', 'notes/b.txt'])", "n\n8\n")):
        done = CLUSTER.cli("sql", "-o", "csv", query, cwd=home)
        assert done.stdout == wanted, (query, done)
    with tempfile.TemporaryDirectory(dir=os.path.expanduser("~")) as there:
        path = f"~/{os.path.basename(there)}/x.csv"
        assert CLUSTER.cli("sql", f"COPY (SELECT 7 AS i) TO '{path}'", cwd=home).returncode == 0
        done = CLUSTER.cli("sql", "-o", "csv",
                           f"CREATE VIEW mine AS FROM '{path}'; SELECT i, '~/x' AS t FROM mine", cwd=home)
        assert done.stdout == "i,t\n7,~/x\n", done
        CLUSTER.sql("DROP VIEW mine")


def test_many_small_files_cost_no_memory():
    for i in range(60):
        write(f"many/{i}.jsonl", f'{{"id": {i}}}\n')
    processes = CLUSTER.cli("status").stdout.splitlines()
    gateway = next(line.split()[2] for line in processes if line.startswith("gateway"))
    for _ in range(2):
        for files in (f"'{HOME}/many/*.jsonl'", f"read_json('{HOME}/many/*.jsonl')"):
            assert rows(f"SELECT count(*) AS n, sum(id) AS s FROM {files}") == [("60", "1770")]
    with open(f"/proc/{gateway}/status", encoding="utf-8") as f:
        data_kb = next(int(line.split()[1]) for line in f if line.startswith("VmData"))
    assert data_kb < 500_000, data_kb


if __name__ == "__main__":
    main(globals(), cluster={"workers": 1})
