import EventModel
import Testing

@testable import AccessPolicy

@Suite struct PolicyAdviceTests {
    static let vocabulary = PolicyVocabulary(
        actions: [
            "events:PutEvents": ["events:source", "events:detail-type"], "events:PutRule": ["events:creatorAccount"],
            "events:TagResource": ["aws:RequestTag/"], "sqs:SendMessage": [], "sqs:DeleteMessage": [],
            "sqs:ChangeMessageVisibility": [], "lambda:InvokeFunction": [], "lambda:InvokeFunctionUrl": [],
            "iam:GetRole": [], "iam:CreateAccessKey": [], "kms:Decrypt": ["kms:EncryptionContext:"], "kms:Encrypt": [],
            "sts:AssumeRoleWithWebIdentity": [],
        ],
        globalKeys: ["aws:SourceArn", "aws:SourceAccount", "aws:SourceIp", "aws:EpochTime"],
        identityClaims: ["sub", "aud"]
    )

    private static func unknown(_ key: String, meant: String? = nil) -> PolicyAdvice.Warning {
        .unknownConditionKey(key, holds: false, effect: .allow, meant: meant)
    }

    private static func unreadable(_ name: String, _ key: String, _ value: String) -> [PolicyAdvice.Warning] {
        [ConditionOperator(name)].compactMap { $0 }.map {
            .unreadableValue(UnreadableValue(effect: .allow, comparison: $0, key: key, value: value))
        }
    }

    private func advice(_ differences: String, version: String = "2012-10-17") throws -> [PolicyAdvice.Warning] {
        try #require(try Fixture.policy([differences], version: version)).document.advice(with: Self.vocabulary).map(
            \.warning
        )
    }

    @Test(arguments: [
        ("DescribeEventBus", "event-busv2", true), ("PutEvents", "event-busv2", true),
        ("CreateEventBus", "event-busv2", true), ("CreateSubscriber", "event-busv2", true),
        ("*Subscriber", "subscriber", true), ("Describe*", "subscriber", true), ("TagResource", "subscriber", true),
        ("PutRule", "event-busv2", false), ("CreateSubscriber", "event-bus", false),
    ])
    func retainedBusesAndSubscribersHaveTheirActions(action: String, type: String, fits: Bool) throws {
        let text = #"{"Action":"events:\#(action)","Resource":"arn:aws:events:eu-west-1:111111111111:\#(type)/a/*"}"#
        #expect(try advice(text).contains(.noActionForResource) != fits)
    }

    /// The documented policies must not be warned about (spec: control §7.6, §10.2).
    @Test(arguments: [
        "{}", #"{"Principal":"*","Condition":{"StringEquals":{"aws:PrincipalOrgID":"o-a1b2c3"}}}"#,
        #"{"Condition":{"ForAllValues:StringEquals":{"events:source":"com.x","events:detail-type":"NewOrder"}}}"#,
        #"{"Action":["events:PutRule","events:TagResource"],"Resource":"arn:aws:events:eu-west-1:111111111111:rule/orders/*","Condition":{"StringEqualsIfExists":{"events:creatorAccount":"${aws:PrincipalAccount}"}}}"#,
        #"{"Principal":{"Service":"events.amazonaws.com"},"Action":"sqs:SendMessage","Resource":"arn:aws:sqs:eu-west-1:111111111111:q","Condition":{"ArnEquals":{"aws:SourceArn":"arn:aws:events:us-west-2:*:*"}}}"#,
        #"{"Action":"*","Resource":"*","Condition":{"StringEquals":{"aws:PrincipalTag/team":"a","s3:prefix":"b"}}}"#,
        #"{"Condition":{"Null":{"events:source":"false"},"ForAllValues:StringEquals":{"events:source":"a"}}}"#,
        #"{"Action":"kms:*","Condition":{"StringEquals":{"kms:encryptioncontext:a":"b","id.example.com:sub":"c"}}}"#,
        #"{"Action":"s3:PutObject","Condition":{"StringEquals":{"aws:RequestTag/a":"b"}}}"#,
        #"{"Condition":{"ArnLike":{"aws:SourceArn":["${aws:PrincipalArn}","*"," arn:aws:sqs:* "]}}}"#,
    ])
    func silent(_ differences: String) throws {
        #expect(try advice(differences) == [])
    }

    @Test(
        arguments: [
            (
                #"{"Condition":{"StringEquals":{"aws:PrincipalOrgI":"o"}}}"#,
                [unknown("aws:PrincipalOrgI", meant: "aws:PrincipalOrgID")]
            ),
            (#"{"Condition":{"StringEquals":{"source":"o"}}}"#, [unknown("source")]),
            (
                #"{"Condition":{"StringEquals":{"aws:ReqestTag/a":"o"}}}"#,
                [unknown("aws:ReqestTag/a", meant: "aws:RequestTag/a")]
            ),
            (
                #"{"Condition":{"StringEquals":{"aws:RequestTag/a":"o"}}}"#,
                [.conditionKeyWithoutAction("aws:RequestTag/a")]
            ),
            (#"{"Condition":{"StringEquals":{"events:source":"${aws:usernme}"}}}"#, [.unknownVariable("aws:usernme")]),
            (
                #"{"Condition":{"StringEquals":{"events:creatorAccount":"${aws:PrincipalAccount}"}}}"#,
                [.conditionKeyWithoutAction("events:creatorAccount")]
            ),
            (#"{"Condition":{"StringEquals":{"sqs:x":"o"}}}"#, [unknown("sqs:x")]),
            (
                #"{"Resource":"arn:aws:events:eu-west-1:11111111111:event-bus/orders"}"#,
                [.accountIDLength("11111111111")]
            ),
            (
                #"{"Resource":"arn:aws:events:eu-west-1:event-bus/orders"}"#,
                [.impossibleARN("arn:aws:events:eu-west-1:event-bus/orders")]
            ),
            (#"{"Resource":"arn:aws:events:eu-west-1:111111111111:rule/orders/*"}"#, [.noActionForResource]),
            (
                #"{"Principal":{"AWS":"arn:aws:iam::222222222222:role/*"}}"#,
                [.wildcardInPrincipal("arn:aws:iam::222222222222:role/*")]
            ),
            (
                #"{"Condition":{"StringEquals":{"aws:SourceIp":"10.0.0.0/8"}}}"#,
                [.unsuitableOperator("aws:SourceIp", needed: "IpAddress or NotIpAddress")]
            ),
            (#"{"Condition":{"StringEquals":{"aws:SourceAccount":"2222"}}}"#, [.accountIDLength("2222")]),
            (
                #"{"Condition":{"NumericEquals":{"aws:EpochTime":["1","x"]}}}"#,
                unreadable("NumericEquals", "aws:EpochTime", "x")
            ),
            (
                #"{"Condition":{"ArnLike":{"aws:SourceArn":"q"}}}"#,
                unreadable("ArnLike", "aws:SourceArn", "q") + [.conditionNeverHolds(key: "aws:SourceArn")]
            ),
            (
                #"{"Condition":{"Null":{"aws:SourceArn":"true"},"StringLike":{"AWS:sourcearn":"*"}}}"#,
                [.conditionNeverHolds(key: "AWS:sourcearn")]
            ),
            (
                #"{"Condition":{"StringEquals":{"events:source":"a","EVENTS:source":"b"}}}"#,
                [.conditionNeverHolds(key: "EVENTS:source")]
            ),
        ] as [(String, [PolicyAdvice.Warning])]
    )
    func warns(_ differences: String, _ expected: [PolicyAdvice.Warning]) throws {
        #expect(try advice(differences) == expected)
    }

    /// A Deny with a misspelt action denies nothing.
    @Test(
        arguments: [
            ("events:PutEvent", "events:PutEvents"), ("sqs:SendMesage", "sqs:SendMessage"),
            ("event:PutEvents", "events:PutEvents"), ("sqs:SendMessageBatch", "sqs:SendMessage"),
            ("sqs:DeleteMessageBatch", "sqs:DeleteMessage"),
            ("sqs:ChangeMessageVisibilityBatch", "sqs:ChangeMessageVisibility"),
            ("lambda:InvokeFuntion", "lambda:InvokeFunction"), ("events:Zap*", nil), ("events:putevents", ""),
            ("events:Put*", ""), ("s3:GetObject", ""), ("iam:GetRole", ""), ("sns:Publish", ""), ("*", ""),
            ("lambda:InvokeFunctionUrl", ""), ("kms:Decrpyt", "kms:Decrypt"),
            ("iam:CreateAcessKey", "iam:CreateAccessKey"), ("sns:SendMessage", ""),
        ] as [(String, String?)]
    )
    func misspeltActions(action: String, meant: String?) throws {
        let warnings = try advice(#"{"Effect":"Deny","Action":"\#(action)","Resource":"*"}"#)
        #expect(warnings.first == (meant == "" ? nil : .unknownAction(action, meant: meant)))
        #expect(Self.vocabulary.fault(inAction: action) == warnings.first?.description)
    }

    @Test func aByteOrderMarkChangesNothing() throws {
        let text =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":"*","Action":"sqs:*","Resource":"*"}}"#
        let document = try PolicyDocument(parsing: "\u{FEFF}" + text)
        #expect(document.text == text)
        #expect(document.compactText == text)
    }

    @Test func variablesOfTheOldVersion() throws {
        let value = "${aws:PrincipalAccount}"
        let differences = #"{"Condition":{"StringEquals":{"aws:SourceAccount":"\#(value)"}}}"#
        #expect(try advice(differences, version: "2008-10-17") == [.variableIsLiteral(value)])
        #expect(try advice(differences) == [])
    }

    @Test(arguments: [
        ("Deny", "Bool", "aws:MultiFactorAuthPresent", "this Deny never applies"),
        ("Deny", "BoolIfExists", "aws:MultiFactorAuthPresent", "the condition always holds"),
        ("Deny", "StringNotEquals", "aws:SourceVpc", "the condition always holds"),
        ("Allow", "Null", "aws:Nope", "this Allow never applies"),
    ])
    func saysWhatAMissingKeyDoes(effect: String, name: String, key: String, outcome: String) throws {
        let statement = #"{"Effect":"\#(effect)","Condition":{"\#(name)":{"\#(key)":"false"}}}"#
        let document = try #require(try Fixture.policy(["{}", statement])).document
        let expected = "statement 2: unknown condition key \(key): Busbar never supplies it, so \(outcome)"
        #expect(document.advice(with: Self.vocabulary).map(\.description) == [expected])
        #expect(document.advice(with: PolicyVocabulary()).isEmpty)
    }

    @Test(arguments: [
        ("id.example.com/a:sub", true), ("ID.example.com/a:aud", true), ("id.example.com/a:subject", false),
        ("id.example.org/a:sub", false),
    ])
    func claimsOfTheTrustedProvider(key: String, isKnown: Bool) throws {
        let text = """
            {"Statement":{"Effect":"Allow","Action":"sts:AssumeRoleWithWebIdentity",
            "Principal":{"Federated":"arn:aws:iam::111111111111:oidc-provider/id.example.com/a"},
            "Condition":{"StringEquals":{"\(key)":"x"}}}}
            """
        let advice = try PolicyDocument(parsing: text, attachment: .trust).advice(with: Self.vocabulary)
        #expect(advice.map(\.warning) == (isKnown ? [] : [Self.unknown(key)]))
    }
}
