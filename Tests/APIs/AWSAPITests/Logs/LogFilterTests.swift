import EventModel
import Logs
import SansIO
import Testing

/// JSON filter patterns (spec: logs §3).
@Suite struct LogFilterTests {
    private static let message = #"""
        {"type": "UpdateTrail", "ip": "111.111.0.1", "id": 7, "ratio": 0.50, "code": "404", "big": 12345678901234567890,
         "on": true, "off": false, "none": null, "empty": {}, "list": ["a", "b c"], "grid": [[0, 1], [2]],
         "users": [{"id": 2, "name": "ann"}, {"id": 3}], "a.b": 1, "a": {"b": 2}, "star": "*\"\\", "größe": "ä",
         "detail": {"switch:0": {"apower": 3}, "detail-type": "t"}, "esc\u0061ped": "\u0041"}
        """#

    private func matches(_ pattern: String, _ message: String = Self.message, work: WorkBudget = WorkBudget()) throws
        -> Bool?
    {
        try LogFilter(pattern, work: work).matches(Array(message.utf8)[...], work: work)
    }

    @Test(arguments: [
        "$.id = 7", "$.id=7.0", "$.id = +70e-1", "$.id != 8", "$.id > 6.5", "$.id >= 7", "$.id < 8", "$.id <= 7",
        "$.id > -1", "$.ratio = 0.5", "$.big > 1e19", "$.big = 12345678901234567890", "$.code = 404", "$.code = 4*",
        #"$.id = "7""#, #"$.id = "*""#, "$.on = *", "$.type = UpdateTrail", #"$.type = "Up*Tr*l""#, "$.type = *Trail",
        "$.type != Update", "$.ip != 123.123.*", "$.ip = 111.111.0.1", #"$.star = "\*\"\\""#, "$.größe = ä",
        "$.escaped = A", "$.on IS TRUE", "$.off is false", "$.none IS NULL", "$.missing NOT EXISTS",
        "$.list[2] NOT EXISTS", "$.id.inner NOT EXISTS", #"$.list[1] = "b c""#, "$.list[*] = a", "$.grid[0][1] = 1",
        "$.users[1].id = 3", "$.users[*].name = ann", "$.* = UpdateTrail", "$.detail.*.apower = 3", "$.a.b = 2",
        "$.['a.b'] = 1", #"$["a.b"] = 1"#, "$.detail['switch:0'].apower > 2", "$.detail.detail-type = t",
        "$.users[*].id = 2 && $.users[*].id = 3", "$.id = 7 || $.id = 1 && $.id = 2",
        "($.id = 1 || $.id = 7) && (($.on IS TRUE))",
    ])
    func aConditionHolds(condition: String) throws { #expect(try matches(" { \(condition) }\n") == true) }

    @Test(arguments: [
        "$.id = 8", "$.id != 7", "$.id != 7.0", "$.id > 7", "$.id < 7", "$.code > 1", "$.big = 12345678901234567891",
        "$.type = updatetrail", "$.type = Update", "$.type != Up*", #"$.type = "\*""#, "$.missing = *",
        "$.missing != a", "$.missing IS NULL", "$.on IS FALSE", "$.code IS TRUE", "$.none NOT EXISTS",
        "$.empty NOT EXISTS", "$.list NOT EXISTS", "$.list = a", "$.list != a", "$.empty = *", "$.list[1] = a",
        "$.list.* = a", "$.a[0] = 2", "$.a[*] = 2", "$.users.id = 2", "$.users[0].id = 3", "$.a.b = 1",
        "$['a.b'] = 2", "$.b = 2", "($.id = 7 || $.id = 1) && $.id = 2",
    ])
    func aConditionFails(condition: String) throws { #expect(try matches("{\(condition)}") == false) }

    @Test(arguments: [
        ("2030-01-01T00:00:00Z\tid\tINFO\t{\"a\": 1}\n", true), ("[INFO]\tid\t{\"a\": 1}", true), ("plain", false),
        ("{\"a\": 1", false), ("{\"a\": 1} and more", false), ("[{\"a\": 1}]", false), ("", false),
    ])
    func theJSONEndsTheMessage(message: String, expected: Bool) throws {
        #expect(try matches("{ $.a = 1 }", message) == expected)
    }

    @Test func onlyJSONHasMissingFields() throws {
        #expect(try matches("{ $.a NOT EXISTS }", "plain") == false)
        #expect(try matches("{ $[0].a = 1 && $.a NOT EXISTS }", " [{\"a\": 1}]") == true)
    }

    @Test(arguments: [
        ("{ $.a = %b.% }", "character 9: regular expressions are not supported"), ("{ $.a EXISTS }", "use = *"),
        ("{ $.a IS NOT NULL }", "NULL, TRUE or FALSE"), ("{ $.a NOT NULL }", "EXISTS after NOT"),
        ("{ $.ä > b }", "character 9: expected a number"), ("{ $.a < 1e999 }", "expected a number"),
        ("{ $.a == 1 }", "a text in double quotes"), ("{ $.a = 'b' }", "a text in double quotes"),
        ("{ $.a = \"b }", "closing quote"), ("{ $.a = b c }", "expected &&, || or }"), ("{ ($.a = 1 }", "|| or )"),
        ("{ $.a = 1", "|| or }"), ("{ $.a = 1 } b", "nothing can follow"), ("{}", "expected a selector"),
        ("{ $ = 1 }", "after $"), ("{ $..a = 1 }", "expected a name"), ("{ $.a[-1] = 1 }", "an index from 0"),
        ("{ $.a[99999999999999999999] = 1 }", "an index from 0"), ("{ $.a[1 = 1 }", "expected ]"),
        ("{ $.a }", "expected =, !="), ("{ $.*[*] = 1 }", "one *"), ("{$.*=1||$.*=2||$.*=3||$.*=4}", "3 such"),
        ("{" + String(repeating: "(", count: 1_000), "nested 32 deep"),
        ("{$" + String(repeating: ".a", count: 33) + "=1}", "32 names"),
    ])
    func aMalformedPatternIsExplained(pattern: String, text: String) {
        let fault = #expect(throws: LogFault.self) { try LogFilter(pattern, work: WorkBudget()) }
        #expect(fault?.text.contains(text) == true, "\(fault?.text ?? "")")
    }

    @Test func aWildcardPaysForItsWorstCaseInAdvance() throws {
        let message = "{\"a\":\"\(String(repeating: "x", count: 100_000))\"}"
        #expect(try matches("{ $.a = *\(String(repeating: "x", count: 900))y* }", message) == nil)
        #expect(try matches("{ $.a = *y\(String(repeating: "x", count: 900))* }", message) == false)
    }

    @Test func theOperationFiltersAndNamesAnEventThatCostsTooMuch() {
        let scene = LogScene()
        scene.call("CreateLogStream")
        let put = { (message: String) in
            scene.call(
                "PutLogEvents",
                "'logEvents':[{'timestamp':\(scene.now),'message':\(PipeScene.quoted(message))}]"
            )
        }
        for message in ["{'detail':{'id':7}}", "{'detail':{'id':8}}", "id 7"] { _ = put(message) }
        #expect(scene.messages("'filterPattern':'{ $.detail.id = 7 }'") == [#"{"detail":{"id":7}}"#])
        let time = scene.now
        _ = put("{'a':'\(String(repeating: "x", count: 100_000))'}")
        let error = scene.error(
            "FilterLogEvents",
            "'filterPattern':'{ $.a = *\(String(repeating: "x", count: 900))y* }'"
        )
        #expect(error.contains("timestamp \(time) exceeds the limit of comparisons"), "\(error)")
    }
}
