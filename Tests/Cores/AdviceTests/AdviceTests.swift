import AccessPolicy
import Advice
import EventModel
import TemplateTree
import Testing

@Suite struct AdviceTests {
    private static let vocabulary = PolicyVocabulary(
        actions: ["events:PutEvents": [], "sqs:SendMessage": [], "lambda:AddPermission": ["lambda:Principal"]],
        globalKeys: ["aws:SourceArn", "aws:SourceAccount"],
        identityClaims: []
    )

    @Test(arguments: [
        (#""account": [700000000001]"#, #"account is always a string, so 700000000001 never matches: write "7000"#),
        (#""id": [{"anything-but": 7}]"#, #"id is always a string, so anything-but 7 excludes nothing: write "7""#),
        (#""account": ["4444-5555-6666"]"#, #"never matches: write "444455556666""#),
        (#""account": [{"anything-but": ["4444"]}]"#, #"twelve digits, so anything-but "4444" excludes nothing"#),
        (#""source": ["shop.*"]"#, #"is literal: write {"wildcard": "shop.*"}"#),
        (#""source": ["shop "]"#, "white space"), (#""source": {"name": ["a"]}"#, "so source.name never matches"),
        (#""detailType": ["a"]"#, "did you mean detail-type?"), (#""Source": ["a"]"#, "did you mean source?"),
        (#""$or": [{"state": ["paid"]}, {"id": ["a"]}]"#, "no field state, so state never matches; the sender's own"),
        (#""source": [{"anything-but": {"prefix": "shop*"}}]"#, "is literal: remove it"),
        (#""account": [{"prefix": "4444-"}]"#, "only digits"), (#""account": [1]"#, "twelve digits in quotes"),
        (#""source": [{"equals-ignore-case": "shop "}]"#, "white space"), (#""region": ["${AWS::Region}"]"#, "!Sub"),
        (#""detail": {"a": [1], "a": [2]}"#, "detail.a stands twice"),
        (#""detail": {"a": [1]}, "detail.a": [2]"#, "detail.a stands twice"),
        (#""detail": {"$or": [{"a": [1]}, {"b": [1]}], "a": [2]}"#, "detail.a stands twice"),
    ])
    func aPatternThatMissesIsWarnedOfWithItsLine(fields: String, words: String) {
        let found = PatternAdvice.all(on: "{\n\(fields)\n} ignored", for: .events)
        #expect(found.count == 1 && found[0].line == 2 && found[0].text.contains(words), "\(found)")
    }

    @Test(arguments: [
        #"{"account": ["000000000001", {"prefix": "7"}], "source": [{"wildcard": "a*"}], "detail": {"id": [1, "*"]}}"#,
        #"{"detail.id": [1], "other": [{"exists": false}], "replay-name": [{"exists": true}]}"#,
        #"{"body": {"account": [1]}, "messageAttributes": {"a": {"stringValue": ["b"]}}}"#, "{", "",
    ])
    func aSoundPatternGetsNone(text: String) { #expect(PatternAdvice.all(on: text, for: nil) == []) }

    @Test(arguments: ["busbar:EventPattern", "aws:SourceArn"]) func aStarIsLiteralExceptInAnEventPattern(key: String) {
        let policy = """
            {"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "events:PutEvents", "Resource": "*",
            "Condition": {"StringNotEquals": {"\(key)": "e*"}}}]}
            """
        let found = PolicyTreeAdvice(attachment: .resource, vocabulary: Self.vocabulary).all(on: policy)
        #expect(found.contains { $0.text.contains("use StringLike") } == (key == "aws:SourceArn"))
    }

    @Test func theFilterOfAQueueNeedsItsBody() {
        let found = PatternAdvice.all(on: #"{"detail": {"a": [1]}}"#, for: .messages).map(\.text)
        #expect(
            found == [
                "messages have no field detail, so detail.a never matches; the sender's own fields are inside body"
            ]
        )
    }

    /// The element is on line 3.
    private func guardrail(_ element: String) -> [Advice] {
        let rest = [#""Action": "*""#, #""Resource": "*""#].filter { !element.hasPrefix($0.prefix(8)) }
        let start = #"{"Version": "2012-10-17", "Statement": ["#
        let text = "\(start)\n{\"Effect\": \"Deny\", \(rest.joined(separator: ", ")),\n\(element)}]}"
        #expect(PolicyDocument(stored: text, attachment: .guardrail) != nil)
        return PolicyTreeAdvice(attachment: .guardrail, vocabulary: Self.vocabulary).all(on: text)
    }

    @Test(arguments: [
        (#""Action": "eventbridge:PutEvents""#, "did you mean events:PutEvents?"),
        (#""Action": "iam:* ""#, "white space"),
        (#""Resource": "arn:aws:events:::event-bus/orders""#, "has a region and an account"),
        (#""Resource": "arn:aws:events:*::event-bus/*""#, "has a region and an account"),
        (#""Resource": "arn:aws:events:event-bus/*""#, "has a region and an account"),
        (#""Resource": "arn:aws:eventbridge:*:*:event-bus/*""#, "EventBridge's service is events"),
        (#""Resource": "arn:aws:iam:us-east-1:111122223333:role/a""#, "has no region"),
        (#""Resource": "arn:aws:events:*:*:event-bus/orders ""#, "white space"),
        (#""Resource": "arn:aws:sqs:*:4444-5555-6666:q""#, "write 444455556666"),
        (#""Condition": {"StringNotEquals": {"aws:PrincipalAccount": "4444-5555-6666"}}"#, "write 444455556666"),
        (#""Condition": {"StringLike": {"aws:SourceAccount": "shop"}}"#, "it needs twelve digits"),
        (#""Condition": {"StringLike": {"aws:PrincipalAccount": "4444-5555-*"}}"#, "it needs twelve digits"),
        (#""Condition": {"StringNotEquals": {"aws:PrincipalOrgID": "acme"}}"#, "must look like o-acme"),
        (#""Condition": {"StringEquals": {"aws:PrincipalArn": "*"}}"#, "use StringLike"),
        (#""Condition": {"StringEquals": {"aws:PrincipalOrgID": "o-acme "}}"#, "white space"),
    ])
    func aPolicyThatMissesIsWarnedOfWithItsLine(element: String, words: String) {
        let found = guardrail(element)
        #expect(found.count == 1 && found[0].line == 3 && found[0].text.contains(words), "\(found)")
    }

    @Test(arguments: [
        #""Resource": ["arn:aws:events:*::event-source/*", "arn:aws:events:*:*:*", "arn:aws:sqs:*", "arn:aws:s3:::b/*"]"#,
        #""Resource": ["arn:aws:iam::aws:policy/*", "arn:aws:iam::*:role/a", "arn:aws:scheduler:::aws-sdk:sqs:sendMessage"]"#,
        #""Condition": {"StringLike": {"aws:PrincipalAccount": ["7000*", "anonymous", "${aws:SourceAccount}"]}}"#,
        #""Condition": {"StringEquals": {"lambda:Principal": "*", "aws:PrincipalArn": "a${*}"}}"#,
    ])
    func aSoundPolicyGetsNone(element: String) { #expect(guardrail(element) == []) }

    @Test func whatIsUnknownIsNotJudged() throws {
        let text = """
            {"Version": "?", "Statement": ["?", {"Sid": "?", "Effect": "?", "Principal": {"AWS": "?", "Service": ["?"]},
              "Resource": ["?"], "Condition": {"StringEquals": {"aws:SourceAccount": ["?"], "?": "a"}, "?": "?"},
              "Action": ["?", "sqs:SendMesage"]}]}
            """
        let advisor = PolicyTreeAdvice(attachment: .resource, vocabulary: Self.vocabulary) { $0 != "?" }
        #expect(
            advisor.all(on: try TemplateJSON.root(of: text, maximumDepth: 16)).map(\.description) == [
                "line 3: statement 2: there is no action sqs:SendMesage; did you mean sqs:SendMessage?"
            ]
        )
    }

    @Test func organizationsThatNothingCanName() {
        let advice = { (id: String, paths: [String]) in
            OrganizationAdvice.all(on: OrganizationPlace(id: id, paths: paths))
        }
        #expect(advice("acme", []) == ["no guardrail can name the organization 'acme': its ID must look like o-acme"])
        #expect(advice("o-a", ["o-a/r-1", "o-a/r-1/ou-2/"]) == [])
        #expect(advice("o-a", ["r-1/ou-2", "o-b/r-1"]).count == 2)
        #expect(OrganizationAdvice.proposal(for: "o-shpo", among: ["o-hr", "o-shop"]) == " Did you mean o-shop?")
        #expect(OrganizationAdvice.proposal(for: "o-lab", among: ["o-hr", "o-shop"]) == "")
    }
}
