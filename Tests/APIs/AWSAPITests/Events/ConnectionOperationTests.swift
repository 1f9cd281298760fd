import Encryption
import EventModel
import MemoryPorts
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@Suite struct ConnectionOperationTests {
    private final class Sealer: SecretSealer {
        func seal(_ secret: String, of owner: String) -> String? { owner + Hexadecimal.text(secret.utf8) }

        func open(_ sealed: String, of owner: String) -> String? {
            Hexadecimal.bytes(String(sealed.dropFirst(owner.count))).map { String(decoding: $0, as: UTF8.self) }
        }
    }

    private let scene = APIScene()
    private let basic = #"""
        {"Name": "c", "AuthorizationType": "BASIC", "AuthParameters": {
            "BasicAuthParameters": {"Username": "ann", "Password": "s3cret"},
            "InvocationHttpParameters": {"HeaderParameters": [
                {"Key": "a", "Value": "1"}, {"Key": "b", "Value": "hidden", "IsValueSecret": true}]}}}
        """#

    init() { scene.router.sealer = Sealer() }

    @Test func aNewOAuthConnectionIsDescribedAsByAWS() throws {
        let oauth = #"""
            {"Name": "crm", "AuthorizationType": "OAUTH_CLIENT_CREDENTIALS", "AuthParameters": {"OAuthParameters": {
                "ClientParameters": {"ClientID": "shop", "ClientSecret": "pw"},
                "AuthorizationEndpoint": "https://auth.example.com/token", "HttpMethod": "POST"}}}
            """#
        #expect(scene.events("CreateConnection", oauth).body["LastAuthorizedTime"] == nil)
        let described = scene.events("DescribeConnection", #"{"Name":"crm"}"#).body
        #expect(described["ConnectionState"] == "AUTHORIZING" && described["LastAuthorizedTime"] != nil)
        let form = #/:secret:events!connection/crm/([0-9a-f-]{36})-\w{6}$/#
        let uuid = try #require(described["SecretArn"]?.string?.firstMatch(of: form)?.1)
        #expect(described["ConnectionArn"]?.string?.hasSuffix(uuid) == false)
        #expect(scene.events("UpdateConnection", oauth).status == 200)
        #expect(scene.events("DescribeConnection", #"{"Name":"crm"}"#).body["SecretArn"] == described["SecretArn"])
    }

    @Test func secretsNeverComeBack() {
        let created = scene.events("CreateConnection", basic)
        #expect(created.body["ConnectionState"] == "AUTHORIZED")
        let described = scene.events("DescribeConnection", #"{"Name":"c"}"#)
        let shown =
            #"{"BasicAuthParameters":{"Username":"ann"},"InvocationHttpParameters":{"HeaderParameters":"#
            + #"[{"Key":"a","Value":"1","IsValueSecret":false},{"Key":"b","IsValueSecret":true}]}}"#
        #expect(described.body["AuthParameters"]?.text == shown)
        let listed = scene.events("ListConnections", "{}")
        #expect(listed.body["Connections"]?.array?.count == 1)
        let updated = scene.events("UpdateConnection", #"{"Name":"c","Description":"mine"}"#)
        for answer in [created, described, listed, updated] {
            #expect(answer.status == 200 && !answer.text.contains("s3cret") && !answer.text.contains("hidden"))
        }
        // An error about a secret does not show it either.
        let wrong = basic.replacing("s3cret", with: "s3cret:colon").replacing("\"c\"", with: "\"d\"")
        let refused = scene.events("CreateConnection", wrong)
        #expect(refused.code == "ValidationException" && !refused.text.contains("s3cret"))
    }

    /// An update that leaves out the value of a parameter keeps the value, which must not become readable by that.
    @Test func anUpdateRevealsNoSecret() {
        scene.events("CreateConnection", basic)
        for list in ["HeaderParameters", "QueryStringParameters"] {
            let update = #"""
                {"Name": "c", "AuthParameters": {"InvocationHttpParameters": {
                    "\#(list)": [{"Key": "b", "IsValueSecret": false}]}}}
                """#
            #expect(scene.events("UpdateConnection", update).status == 200)
            let described = scene.events("DescribeConnection", #"{"Name":"c"}"#)
            #expect(described.status == 200 && !described.text.contains("hidden"), "\(list)")
        }
    }

    @Test func whatHTTPCannotSendIsRefused() {
        func key(_ name: String, _ more: String = "") -> String {
            #"{"Name":"k","AuthorizationType":"API_KEY","AuthParameters":{"ApiKeyAuthParameters":"#
                + #"{"ApiKeyName":"\#(name)","ApiKeyValue":"s3cret"}\#(more)}}"#
        }
        for name in ["my key", "key,", "schlüssel", "(key)", "Host", "Transfer-Encoding", "content-length"] {
            let refused = scene.events("CreateConnection", key(name))
            #expect(refused.code == "ValidationException", "\(name)")
            let start = "Parameter AuthParameters is not valid. Reason: "
            #expect(refused.message?.hasPrefix(start) == true && refused.message?.contains(name) == true, "\(name)")
        }
        for (list, wrong) in [("HeaderParameters", "a,b"), ("QueryStringParameters", "\\u007f")] {
            for (name, value) in [("a\\n", "1"), ("a", "1\\r\\nb: 2"), (wrong, "1")] {
                let more = #","InvocationHttpParameters":{"\#(list)":[{"Key":"\#(name)","Value":"\#(value)"}]}"#
                let refused = scene.events("CreateConnection", key("x-api-key", more))
                #expect(refused.code == "ValidationException", "\(list) \(name)")
                #expect(refused.message?.contains("must satisfy regular expression pattern") == true)
            }
        }
        let target =
            #"{"Rule":"r","Targets":[{"Id":"1","Arn":"arn:aws:events:us-east-1:111122223333:api-destination/d/1","#
            + #""HttpParameters":{"HeaderParameters":{"a":"1\n"}}}]}"#
        let refused = scene.events("PutTargets", target)
        #expect(refused.message?.contains("must satisfy regular expression pattern") == true)
        #expect(scene.events("CreateConnection", key("X-Api-Key")).status == 200)
        let change = #"{"Name":"k","AuthParameters":{"ApiKeyAuthParameters":{"ApiKeyName":"a b"}}}"#
        #expect(scene.events("UpdateConnection", change).code == "ValidationException")
        #expect(scene.events("UpdateConnection", change.replacing("a b", with: "a-b")).status == 200)
    }

    @Test func aConnectionHasALife() {
        #expect(scene.events("CreateConnection", basic).status == 200)
        let again = scene.events("CreateConnection", basic)
        #expect(again.code == "ResourceAlreadyExistsException" && again.message == "Connection c already exists.")
        #expect(scene.events("DeauthorizeConnection", #"{"Name":"c"}"#).body["ConnectionState"] == "DEAUTHORIZING")
        #expect(scene.events("DescribeConnection", #"{"Name":"c"}"#).body["ConnectionState"] == "DEAUTHORIZED")
        #expect(scene.events("DeleteConnection", #"{"Name":"c"}"#).body["ConnectionState"] == "DELETING")
        let gone = scene.events("DescribeConnection", #"{"Name":"c"}"#)
        #expect(gone.message == "Failed to describe the connection(s). Connection 'c' does not exist.")
    }

    @Test func aDestinationFollowsItsConnection() {
        let arn = scene.events("CreateConnection", basic).body["ConnectionArn"]?.string ?? ""
        let input =
            #"{"Name":"d","ConnectionArn":"\#(arn)","InvocationEndpoint":"https://example.com/*","HttpMethod":"POST"}"#
        #expect(scene.events("CreateApiDestination", input).body["ApiDestinationState"] == "ACTIVE")
        let described = scene.events("DescribeApiDestination", #"{"Name":"d"}"#)
        #expect(
            described.body["InvocationRateLimitPerSecond"] == 300 && described.body["ConnectionArn"] == .string(arn)
        )
        let target = described.body["ApiDestinationArn"]?.string ?? ""
        scene.events("PutRule", #"{"Name":"r","EventPattern":"{\"source\":[\"s\"]}"}"#)
        let withoutRole = scene.events("PutTargets", #"{"Rule":"r","Targets":[{"Id":"1","Arn":"\#(target)"}]}"#)
        #expect(withoutRole.message == "RoleArn is required for target \(target).")
        scene.events("DeleteConnection", #"{"Name":"c"}"#)
        let listed = scene.events("ListApiDestinations", #"{"NamePrefix":"d"}"#)
        #expect(listed.body["ApiDestinations"]?.array?.first?.object?["ApiDestinationState"] == "INACTIVE")
        #expect(scene.events("DeleteApiDestination", #"{"Name":"d"}"#).status == 200)
        #expect(scene.events("DeleteApiDestination", #"{"Name":"d"}"#).code == "ResourceNotFoundException")
    }

    @Test func anUpdateOfADestinationKeepsWhatItLeavesOut() {
        let arn = scene.events("CreateConnection", basic).body["ConnectionArn"]?.string ?? ""
        let input =
            #"{"Name":"d","ConnectionArn":"\#(arn)","InvocationEndpoint":"https://example.com/in","HttpMethod":"PUT"}"#
        let created = scene.events("CreateApiDestination", input).body["ApiDestinationArn"]
        let updated = scene.events("UpdateApiDestination", #"{"Name":"d","InvocationRateLimitPerSecond":5}"#)
        #expect(updated.status == 200 && updated.body["ApiDestinationArn"] == created)
        let described = scene.events("DescribeApiDestination", #"{"Name":"d"}"#).body
        #expect(described["InvocationRateLimitPerSecond"] == 5)
        #expect(described["InvocationEndpoint"] == "https://example.com/in" && described["HttpMethod"] == "PUT")
        #expect(described["ApiDestinationArn"] == created && described["ConnectionArn"] == .string(arn))
    }

    @Test func otherAccountsDoNotSeeIt() {
        scene.events("CreateConnection", basic)
        #expect(scene.events("DescribeConnection", #"{"Name":"c"}"#, as: "b").code == "ResourceNotFoundException")
        #expect(scene.events("ListConnections", "{}", as: "b").body["Connections"]?.array?.isEmpty == true)
    }

    @Test func withoutASealingKeyThereAreNoConnections() {
        scene.router.sealer = nil
        let answer = scene.events("CreateConnection", basic)
        #expect(answer.message?.contains("endpoints.sealingKeyFile") == true)
    }

    @Test func anEncryptedStoreNeedsNoSealingKey() {
        let router = scene.router
        router.sealer = nil
        #expect(scene.events("CreateConnection", basic).message?.contains("not encrypted") == true)
        router.encryption.unlock(storeKey: Array(repeating: 7, count: 32))
        router.encryption.enable { _ in }
        scene.shard.advance(by: .seconds(5))
        #expect(scene.events("CreateConnection", basic).body["ConnectionState"] == "AUTHORIZED")
        var stored: [[UInt8]]?
        router.encryption.configuration(prefix: "credential-key", within: .nodeWithoutLimit) {
            stored = try? $0.get().map(\.value)
        }
        scene.shard.run()
        #expect(stored?.map(\.count) == [32])
    }
}
