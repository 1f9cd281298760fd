import AWSWire
import EventModel
import Queues
import Testing

/// AddPermission and RemovePermission (spec: control §13.1). The form of the statements is not recorded in the spec.
@Suite struct QueuePermissionTests {
    private func grant(
        _ label: String,
        to accounts: [JSONValue] = ["444455556666"],
        actions: [JSONValue] = ["SendMessage"]
    ) -> JSONObject {
        [
            "QueueUrl": "q", "Label": .string(label), "AWSAccountIds": .array(accounts), "Actions": .array(actions),
        ]
    }

    private func statement(_ label: String) -> String {
        #"{"Sid":"\#(label)","Effect":"Allow","Principal":{"AWS":"arn:aws:iam::444455556666:root"},"#
            + #""Action":"SQS:SendMessage","Resource":"arn:aws:sqs:eu-west-1:111122223333:q"}"#
    }

    @Test func statementsComeAndGoByTheirLabels() throws {
        let bench = try QueueBench()
        let url = try bench.create("q")
        let id = "arn:aws:sqs:eu-west-1:111122223333:q/SQSDefaultPolicy"
        let start = #"{"Version":"2008-10-17","Id":"\#(id)","Statement":["#
        // Both are on their way at the same time, and none is lost.
        let first = try bench.start("AddPermission", grant("one"), drain: false)
        let second = try bench.start("AddPermission", grant("two"))
        #expect(first.results.count == 1 && second.results.count == 1)
        let both = "\(start)\(statement("one")),\(statement("two"))]}"
        #expect(try bench.attributes(url)["Policy"]?.string == both)
        try bench.call("RemovePermission", ["QueueUrl": .string(url), "Label": "one"])
        #expect(try bench.attributes(url)["Policy"]?.string == "\(start)\(statement("two"))]}")
        try bench.call("RemovePermission", ["QueueUrl": .string(url), "Label": "two"])
        #expect(try bench.attributes(url)["Policy"] == nil)
        let accounts = ["444455556666", "111122223333"] as [JSONValue]
        try bench.call("AddPermission", grant("many", to: accounts, actions: ["*", "ReceiveMessage"]))
        let many = try bench.attributes(url)["Policy"]?.string ?? ""
        #expect(many.contains(#""AWS":["arn:aws:iam::444455556666:root","arn:aws:iam::111122223333:root"]"#))
        #expect(many.contains(#""Action":["SQS:*","SQS:ReceiveMessage"]"#))
    }

    @Test func aStatementJoinsThePolicyThatIsThere() throws {
        let bench = try QueueBench()
        let deny = #"{"Sid":"own","Effect":"Deny","Principal":"*","Action":"sqs:PurgeQueue","Resource":"*"}"#
        let own = #"{"Version":"2012-10-17","Statement":\#(deny)}"#
        let url = try bench.create("q", ["Policy": .string(own)])
        try bench.call("AddPermission", grant("one"))
        let joined = #"{"Version":"2012-10-17","Statement":[\#(deny),\#(statement("one"))]}"#
        #expect(try bench.attributes(url)["Policy"]?.string == joined)
    }

    /// AWS documents the codes. The texts are not recorded in the spec.
    @Test func whatCannotBeGrantedIsRefused() throws {
        let bench = try QueueBench()
        try bench.create("q")
        try bench.call("AddPermission", grant("one"))
        func refusal(_ input: JSONObject) throws -> String { try bench.fail("AddPermission", input).message }
        #expect(try refusal(grant("one")) == "Value one for parameter Label is invalid. Reason: Already exists.")
        #expect(
            try refusal(grant("x", actions: ["DeleteQueue"]))
                == "Value SQS:DeleteQueue for parameter ActionName is invalid. Reason: Only the queue owner is allowed "
                + "to invoke this action."
        )
        let unknownAction = try refusal(grant("x", actions: ["Send"]))
        #expect(unknownAction.hasPrefix("Value SQS:Send for parameter ActionName is invalid."))
        #expect(try refusal(grant("x", to: ["1"])).hasPrefix("Value 1 for parameter PrincipalId is invalid."))
        #expect(try refusal(grant("x", actions: [])) == "The request must contain the parameter Actions.")
        let eight = try bench.fail("AddPermission", grant("x", actions: Array(repeating: "SendMessage", count: 8)))
        #expect(eight == AWSError(.queueOverLimit, "8 Actions were found, maximum allowed is 7."))
        let unknown = try bench.fail("RemovePermission", ["QueueUrl": "q", "Label": "none"])
        let text = "Value none for parameter Label is invalid. Reason: can't find label on existing policy."
        #expect(unknown.message == text)
        #expect(try bench.fail("AddPermission", grant("x"), as: bench.other).kind == .queueDoesNotExist)
    }
}
