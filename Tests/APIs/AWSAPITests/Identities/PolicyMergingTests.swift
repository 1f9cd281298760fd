import AccessPolicy
import EventModel
import Testing

@testable import Logs

/// Merging and editing read a policy as decisions do.
@Suite struct PolicyMergingTests {
    private static func policy(_ effect: String, _ action: String) -> String {
        #"{"Statement":{"Sid":"s","Effect":"\#(effect)","Principal":"*","Action":"\#(action)","Resource":"*"}}"#
    }

    @Test(arguments: ["Allow", "Deny"])
    func aByteOrderMarkHidesNoLogPolicy(marked: String) {
        let scene: LogScene = LogScene()
        for effect in ["Allow", "Deny"] {
            #expect(scene.error("DescribeLogStreams").contains("explicit deny") == false)
            let text: String = (effect == marked ? "\u{FEFF}" : "") + Self.policy(effect, "logs:DescribeLogStreams")
            scene.call("PutResourcePolicy", "'policyName':'\(effect)','policyDocument':\(JSONValue.string(text).text)")
        }
        #expect(scene.error("DescribeLogStreams").contains("explicit deny"))
    }

    @Test(arguments: ["{", #"{"Statement":[]}"#])
    func anUnreadableLogPolicyFailsClosed(text: String) throws {
        let merged: String = try #require(LogPolicy.merged([Self.policy("Allow", "logs:*"), text]))
        #expect(PolicyDocument(stored: merged, attachment: .resource) == nil)
    }

    @Test(arguments: ["", "'Version':'2008-10-17',", "'Version':'2012-10-17',"])
    func aLogPolicyKeepsTheMeaningOfItsVersion(version: String) {
        let scene: LogScene = LogScene()
        func put(_ name: String, _ text: String) {
            let document: JSONValue = .string(text.replacing("'", with: "\""))
            scene.call("PutResourcePolicy", "'policyName':'\(name)','policyDocument':\(document.text)")
        }
        put("other", Self.policy("Allow", "logs:PutLogEvents"))
        let deny: String = "'Effect':'Deny','Principal':'*','Action':'logs:DescribeLogStreams'"
        let variable: String = "${aws:username}"
        let hasVariables: Bool = version.contains("2012")
        for (fields, isDenied) in [
            ("'Resource':'*','Condition':{'StringNotEquals':{'aws:username':'\(variable)'}}", !hasVariables),
            ("'Resource':'*','Condition':{'StringEquals':{'aws:username':['x','\(variable)']}}", hasVariables),
            ("'Resource':'arn:aws:logs:*:*:log-group:${none, \\u0027g\\u0027}*'", hasVariables),
        ] {
            put("deny", "{\(version)'Statement':{\(deny),\(fields)}}")
            #expect(scene.error("DescribeLogStreams").contains("explicit deny") == isDenied, "\(fields)")
        }
    }

    @Test func addPermissionKeepsAQueuePolicyWithAByteOrderMark() {
        let scene: APIScene = APIScene()
        let policy: JSONValue = .string("\u{FEFF}" + Self.policy("Deny", "sqs:SendMessage"))
        scene.queues("CreateQueue", #"{"QueueName":"q","Attributes":{"Policy":\#(policy.text)}}"#)
        let grant: String = #"{"QueueUrl":"q","Label":"l","AWSAccountIds":["444455556666"],"Actions":["SendMessage"]}"#
        #expect(scene.queues("AddPermission", grant).status == 200)
        #expect(scene.queues("SendMessage", #"{"QueueUrl":"q","MessageBody":"m"}"#).status == 403)
    }
}
