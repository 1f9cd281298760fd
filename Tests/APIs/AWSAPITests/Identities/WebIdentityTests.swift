import Assembly
import Authorization
import EventModel
import MemoryNode
import MemoryPorts
import Router
import SansIO
import Testing

@testable import Sessions

/// Key sets and limits on a virtual clock. The end-to-end tests use real signatures.
@Suite struct WebIdentityTests {
    private final class Issuer: WebIdentityPort {
        static let url = "https://issuer.example.com"
        lazy var scene = DenyScene { $0.issuers = self }
        var keyIDs = ["a"]
        var status = 200
        var discovery = "{'issuer':'\(url)','jwks_uri':'\(url)/keys'}"
        var requests = 0
        var permits: [NetworkPermit] = []
        var shard: VirtualShard { scene.api.shard }

        init() {
            scene.root("iam:CreateOpenIDConnectProvider", "'Url':'\(Self.url)','ClientIDList':['sts']")
        }

        var keySet: [UInt8] {
            let keys = keyIDs.map { "{'kty':'EC','crv':'P-256','kid':'\($0)','x':'AQ','y':'AQ'}" }
            return json("{'keys':[\(keys.joined(separator: ","))]}")
        }
        var claims: [UInt8] {
            json("{'iss':'\(Self.url)','aud':['sts'],'sub':'s','nbf':1e3,'exp':\(shard.now.seconds + 60)}")
        }

        func fetch(
            _ request: HTTPClientRequest,
            settings: IssuerSettings?,
            permit: NetworkPermit?,
            completion: @escaping (Result<HTTPResponse, HTTPClientFailure>) -> Void
        ) {
            requests += 1
            if let permit { permits.append(permit) }
            let response = HTTPResponse(status: status, body: request.target == "/keys" ? keySet : json(discovery))
            shard.post { completion(.success(response)) }
        }

        func readSecret(in file: String, completion: @escaping (Result<String, any Error>) -> Void) {
            Issue.record("a web identity needs no secret")
        }

        func isSigned(_ token: WebToken, with key: WebKey) -> Bool { true }

        func begin(_ key: String, from address: String = "a", then: @escaping WebIdentityVerifier.Completion) {
            let token = compact([json("{'alg':'ES256','kid':'\(key)'}"), claims, [1]])
            scene.parts.webIdentities.verify(token, for: scene.api.accounts[0], from: address, completion: then)
        }

        func accepts(_ key: String, after seconds: Int = 0) -> Bool {
            shard.advance(by: .seconds(seconds))
            var subject: String?
            begin(key) { subject = try? $0.get().subject }
            shard.advance(by: .milliseconds(1))
            return subject == "s"
        }
    }

    private static func json(_ text: String) -> [UInt8] { Array(text.replacing("'", with: "\"").utf8) }

    private static func compact(_ parts: [[UInt8]]) -> String {
        String(
            parts.map(Base64.encode).joined(separator: ".").compactMap {
                $0 == "=" ? nil : $0 == "+" ? "-" : $0 == "/" ? "_" : $0
            }
        )
    }

    @Test func unknownKeysCauseFewFetches() {
        let issuer = Issuer()
        #expect(issuer.accepts("a"))
        issuer.keyIDs = ["a", "b"]
        #expect(!issuer.accepts("b") && !issuer.accepts("c") && issuer.accepts("a", after: 5) && issuer.requests == 2)
        #expect(issuer.accepts("b") && issuer.requests == 4)
    }

    @Test func aWithdrawnKeyEndsAfterFiveMinutes() {
        let issuer = Issuer()
        #expect(issuer.accepts("a"))
        issuer.keyIDs = []
        #expect(issuer.accepts("a", after: 299) && !issuer.accepts("a", after: 1))
    }

    @Test func keysEndWithTheRulesUnderWhichTheyWereFetched() {
        let issuer = Issuer()
        var limit = NetworkRule(name: "l", accounts: [.all])
        limit.publicHosts = [.name("issuer.example.com")]
        issuer.scene.parts.networks.rules = [limit]
        #expect(issuer.accepts("a") && issuer.permits.count == 2)
        issuer.scene.parts.networks.rules[0].publicHosts = []
        #expect(!issuer.accepts("a") && issuer.requests == 2)
        // The issuer chooses the server of its keys.
        issuer.scene.parts.networks.rules = [limit]
        issuer.discovery = issuer.discovery.replacing("example.com/keys", with: "example.org/keys")
        #expect(!issuer.accepts("a") && issuer.requests == 3)
    }

    @Test func keysOutlastAnOutageOfAnHour() {
        let issuer = Issuer()
        #expect(issuer.accepts("a"))
        issuer.status = 503
        #expect(issuer.accepts("a", after: 3_590) && !issuer.accepts("a", after: 10))
        issuer.status = 200
        #expect(issuer.accepts("a", after: 5))
    }

    @Test(arguments: [
        ("'jwks_uri':'https", "'jwks_uri':'http"), ("'issuer':'https://", "'issuer':'https://x"), ("}", ""),
    ])
    func aWrongDiscoveryDocumentIsNotFollowed(part: String, replacement: String) {
        let issuer = Issuer()
        issuer.discovery.replace(part, with: replacement)
        #expect(!issuer.accepts("a") && issuer.requests == 1)
    }

    @Test func aFloodSharesOneFetchAndLeavesRoomForOtherAddresses() {
        let issuer = Issuer()
        var accepted: [String: Int] = [:]
        for address in Array(repeating: "a", count: 100) + ["b"] {
            issuer.begin("a", from: address) { if case .success = $0 { accepted[address, default: 0] += 1 } }
        }
        issuer.shard.advance(by: .seconds(1))
        #expect(accepted == ["a": 64, "b": 1] && issuer.requests == 2 && issuer.accepts("a"))
    }

    @Test func parsersSurviveMutations() {
        let issuer = Issuer()
        let provider = IdentityProvider(arn: "p", issuer: Issuer.url, clientIDs: ["sts"], thumbprints: [])
        let (parts, keySet) = ([Self.json("{'alg':'ES256','kid':'a'}"), issuer.claims, [1, 2, 3, 4]], issuer.keySet)
        var (random, accepted) = (SeededGenerator(seed: 2), 0)
        for round in 0..<4_000 {
            var altered = parts
            if round % 4 < 3 { altered[round % 4] = parts[round % 4].mutated(using: &random) }
            var text = Self.compact(altered)
            if round % 4 == 3 { text = String(decoding: Array(text.utf8).mutated(using: &random), as: UTF8.self) }
            let keys = WebKeySet(parsing: keySet.mutated(using: &random))
            guard let token = try? WebToken(parsing: text) else { continue }
            #expect(
                token.signingInput.count { $0 == UInt8(ascii: ".") } == 1
                    && keys?.candidates(for: token).count ?? 0 <= 1
            )
            guard let identity = try? WebIdentity(token.claims, provider: provider, now: issuer.shard.now) else {
                continue
            }
            #expect(identity.audience == "sts")
            accepted += 1
        }
        #expect(accepted > 500)
    }
}
