import Testing

/// Each line has an expression on the order of `Evaluating.swift`, and its result or the code of its error. U1007 is no value.
@Suite struct LanguageTests {
    private func check(_ table: String) {
        for line in table.split(separator: "\n") {
            let parts = line.split(separator: "  =>  ")
            #expect(answer("$events.Data.(\(parts[0]))") == parts[1], "\(parts[0])")
        }
    }

    @Test func paths() {
        check(
            #"""
            customer.name  =>  Ada Lovelace
            customer.`e-mail` = customer."e-mail"  =>  true
            customer.missing.more  =>  U1007
            none  =>  U1007
            boxes.items.sku  =>  ["pen","ink","pad"]
            boxes.items[0].sku  =>  ["pen","pad"]
            (boxes.items)[-1].sku  =>  pad
            boxes.items[price > 2].sku  =>  ink
            {"k": boxes.items[price > 2].sku[]}  =>  {"k":["ink"]}
            (boxes.items.sku)[[0, 2]]  =>  ["pen","pad"]
            tags  =>  ["a"]
            grid[0][1]  =>  2
            boxes.[items.count]  =>  [[3,1],[10]]
            customer.*  =>  ["Ada Lovelace","ada@example.com"]
            **.sku  =>  ["pen","ink","pad"]
            boxes.items.(%.box & sku)  =>  ["spen","sink","lpad"]
            boxes#$i.items.{sku: $i}  =>  [{"pen":0},{"ink":0},{"pad":1}]
            boxes@$a.boxes@$b[$a.box != $b.box].($a.box & $b.box)  =>  ["sl","ls"]
            boxes.items^(price, >count).sku  =>  ["pad","pen","ink"]
            boxes.items{$string(price): $sum(count)}  =>  {"2":13,"5":1}
            $$.Metadata.tenant & $events.SystemMetadata."aws:EventId"  =>  t1e1
            """#
        )
    }

    @Test func operators() {
        check(
            #"""
            [1 + 2 * 3, 7 % 4, -7 / 2, 0.1 + 0.2, 1e21, 1e-7]  =>  [7,3,-3.5,0.30000000000000004,1e+21,1e-7]
            "" & (0.1 + 0.2) & true & null & [1] & missing  =>  0.3truenull[1]
            [1 < 2, "b" <= "a", {"a": [1]} = {"a": [1]}, 1 != missing, "a" in tags]  =>  [true,false,true,false,true]
            [true or $error(), false and $error()]  =>  [true,false]
            [missing ?? 1, 0 ?? 1, 0 ?: 1, tags ? "y" : "n"]  =>  [1,0,1,"y"]
            [1..3, 5..4, 7]  =>  [1,2,3,7]
            {"a": missing, "b": none}  /* a comment */  =>  {"b":null}
            customer ~> |$|{"vip": true}, ["e-mail"]|  =>  {"name":"Ada Lovelace","vip":true}
            (customer ~> |$|{"name": 1}|; customer.name)  =>  Ada Lovelace
            1 + "1"  =>  T2002
            1 < "1"  =>  T2009
            1 / 0  =>  D1001
            {"a": 1, "a": 2}  =>  D1009
            """#
        )
    }

    @Test func functionsAsValues() {
        check(
            #"""
            $add := function($a) { function($b) { $a + $b } }; $add(1)(2)  =>  3
            $f := function($n) { $n < 2 ? 1 : $n * $f($n - 1) }; $f(10)  =>  3628800
            $x := 1; ($x := 2); $x  =>  1
            $sum := function($a) { "mine" }; $sum([1])  =>  mine
            ($trim ~> $substring(?, 0, 3) ~> $uppercase)("  ada l")  =>  ADA
            customer.name.$length()  =>  12
            function($a)<a<n>:n> { $a[0] }(["x"])  =>  T0412
            $map([5, 6], function($v, $i) { $v * $i })  =>  [0,6]
            $filter([1..6], function($v) { $v % 3 = 0 })  =>  [3,6]
            $reduce([1..4], function($a, $b) { $a * $b }, 10)  =>  240
            $single([1, 2], function($v) { true })  =>  D3138
            $sort(["bb", "a", "cc"], function($a, $b) { $length($a) < $length($b) })  =>  ["bb","cc","a"]
            $sift(customer, function($v, $k) { $k = "name" })  =>  {"name":"Ada Lovelace"}
            $each({"a": 1, "b": 2}, function($v, $k) { $k & $v })  =>  ["a1","b2"]
            """#
        )
    }

    @Test func strings() {
        check(
            #"""
            [$length("a😀"), $substring("a😀bc", -3, 2), $pad("é", -3, "xy"), $uppercase("straße")]  =>  [2,"😀b","xyé","STRASSE"]
            [$substringBefore("a=b=c", "="), $substringAfter("a=b=c", "="), $trim(" a \n b ")]  =>  ["a","b=c","a b"]
            [$split("a, b,c", /, */), $join(["a", "b"], "-"), $contains("Hello", /^h/i)]  =>  ["a","b","c","a-b",true]
            $match("é1 b22", /([a-z])?(\d+)/)  =>  [{"match":"1","index":1,"groups":[null,"1"]},{"match":"b22","index":3,"groups":["b","22"]}]
            $replace(customer.name, /(\w+) (\w+)/, "$2, $1 $$")  =>  Lovelace, Ada $
            $replace("a1b2", /\d/, function($m) { $string($number($m.match) * 2) }, 1)  =>  a2b2
            $replace("ab", /x*/, "-")  =>  D1004
            [$base64encode("é?"), $base64decode("w6k_"), $encodeUrlComponent("a b/é"), $decodeUrl("%2F%20")]  =>  ["w6k/","é?","a%20b%2F%C3%A9","%2F "]
            [$string({"a": [1]}, true)]  =>  ["{\n  \"a\": [\n    1\n  ]\n}"]
            ["\ud800\u0001"]  =>  ["\ud800\u0001"]
            $uppercase(1)  =>  T0410
            """#
        )
    }

    @Test func numbersArraysAndObjects() {
        check(
            #"""
            [$round(2.5), $round(2.675, 2), $round(1250, -2), $floor(-1.5), $power(2, 10), $number("0x1F")]  =>  [2,2.68,1200,-2,1024,31]
            [$sum(boxes.items.(price * count)), $max([1, 3]), $average([1, 2]), $count(missing)]  =>  [31,3,1.5,0]
            $number("1 ")  =>  D3030
            $distinct([1, "1", {"a": 1, "b": 2}, 1, {"b": 2, "a": 1}])  =>  [1,"1",{"a":1,"b":2}]
            [$zip([1, 2], [3]), $reverse($append(1, [2])), $sort([2, 1])]  =>  [[1,3],2,1,1,2]
            [$keys(boxes), $lookup(customer, "name"), $type(none)]  =>  ["box","items","Ada Lovelace","null"]
            $merge($spread({"a": 1, "b": 2}) ~> $append({"a": 3}))  =>  {"a":3,"b":2}
            $count($keys($merge([1..100].{$string($ % 60): $}) ~> |$|{}, "7"|))  =>  59
            """#
        )
    }

    @Test func pictures() {
        check(
            #"""
            [$formatNumber(-1234.5, "#,##0.00;(#,##0.00)"), $formatNumber(0.256, "0.0%"), $formatNumber(99999, "0.0e0")]  =>  ["(1,234.50)","25.6%","1.0e5"]
            $formatNumber(1234.5, "#.##0,00", {"decimal-separator": ",", "grouping-separator": "."})  =>  1.234,50
            [$formatInteger(2026, "I"), $formatInteger(112, "w;o"), $formatInteger(22, "1;o"), $formatBase(255, 16)]  =>  ["MMXXVI","one hundred and twelfth","22nd","ff"]
            [$parseInteger("two thousand and six", "w"), $parseInteger("1,024", "#,##0"), $parseInteger("AB", "A")]  =>  [2006,1024,28]
            [$now(), $millis()]  =>  ["2026-01-15T12:34:56.789Z",1768480496789]
            $now("[FNn], [D1o] [MNn,3-3] [Y] [h]:[m] [PN] [Z], week [W]", "-0330")  =>  Thursday, 15th Jan 2026 9:04 AM -03:30, week 3
            $fromMillis($toMillis("2026-03-01T00:30:00.5+01:00"))  =>  2026-02-28T23:30:00.500Z
            $fromMillis($toMillis("31.12.1969 1pm", "[D].[M].[Y] [h][P]"))  =>  1969-12-31T13:00:00.000Z
            $toMillis("2026-13-01")  =>  D3110
            """#
        )
    }

    @Test func theFunctionsOfAWS() {
        check(
            #"""
            $hash("abc", "MD5")  =>  900150983cd24fb0d6963f7d28e17f72
            ["SHA-1", "SHA-256", "SHA-384", "SHA-512"].$substring($hash("abc", $), 0, 8)  =>  ["a9993e36","ba7816bf","cb00753f","ddaf35a1"]
            $hash("abc", "sha-256")  =>  U1008
            [[$range(0, 9, 3)], [$range(2, 0, -1)], [$range(1, 0, 1)]]  =>  [[0,3,6,9],[2,1,0],[]]
            $range(0, 1, 0)  =>  U1008
            $range(0, 1e7, 1)  =>  D2014
            $range(0, 9)  =>  T0410
            $partition([1..5], 2)  =>  [[1,2],[3,4],[5]]
            $parse('{"a": [1, "\\u00e9"]}').a[1]  =>  é
            $parse('{"a": 1} x')  =>  U1006
            $contains($uuid(), /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/)  =>  true
            [$uuid() = $uuid(), $random() = $random(), $random(7) = $random(7), $random() < 1]  =>  [false,false,true,true]
            $sort($shuffle([1..50])) = [1..50] and $shuffle([1..50]) != [1..50]  =>  true
            """#
        )
    }

    @Test func largeIntegersAreComparedExactly() {
        check(
            #"""
            [id > 9007199254740992, id <= 9007199254740992, id >= id, -id < -9007199254740992]  =>  [true,false,true,true]
            [id in [9007199254740992], -id = -9007199254740992, -(-id) = id]  =>  [false,false,true]
            99999999999999999999 < 100000000000000000000  =>  true
            $sort([id, 9007199254740992, 1])  =>  [1,9007199254740992,9007199254740993]
            [{"n": 9007199254740992}, {"n": id}]^(>n).n  =>  [9007199254740993,9007199254740992]
            $distinct([id, 9007199254740992, id])  =>  [9007199254740993,9007199254740992]
            [$max([9007199254740992, id]), $min([-9007199254740992, -id]), $max([price, 1])]  =>  [9007199254740993,-9007199254740993,1.5]
            """#
        )
    }

    @Test func aSigmaAtTheEndOfAWordIsFinal() {
        #expect(answer("$lowercase('ΟΔΟΣ ΣΟΣ. Σ ΑΣ.Α')") == "οδος σος. σ ασ.α")
    }

    @Test func untouchedValuesKeepTheirBytes() {
        check(
            #"""
            {"id": id, "price": price, "note": note, "raw": raw}  =>  {"id":9007199254740993,"price":1.50,"note":"caf\u00e9 \/ \"x\"","raw":{ "a" : [1, 2e0] }}
            note  =>  café / "x"
            id & " " & price & " " & raw  =>  9007199254740993 1.5 {"a":[1,2]}
            [id = 9007199254740993, id = 9007199254740992, $number("9007199254740993")]  =>  [true,false,9007199254740993]
            ($ ~> |$|{"price": 2}|).[id, price]  =>  [9007199254740993,2]
            """#
        )
    }
}
