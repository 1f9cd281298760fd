import AWSWire
import Assembly
import Authorization
import EventModel
import MemoryNode
import MemoryPorts
import Router
import SansIO
import ServiceKit
import Testing

@testable import Sessions

@Suite struct SessionTests {
    private let unknown = "UnrecognizedClientException"

    @Test func aSessionExpires() {
        let scene = SessionScene()
        let session = scene.assume(",'DurationSeconds':900")
        scene.api.shard.advance(by: .seconds(898))
        #expect(scene.call(session).status == 200)
        scene.api.shard.advance(by: .seconds(2))
        #expect(scene.call(session).code == "ExpiredTokenException")
    }

    @Test func thePartsOfSessionsCannotBeMixed() {
        let scene = SessionScene()
        let (first, second) = (scene.assume(), scene.assume())
        #expect(scene.call(first).status == 200 && scene.call(second).status == 200)
        for (field, code) in [
            ("AccessKeyId", unknown), ("SessionToken", unknown), ("SecretAccessKey", "InvalidSignatureException"),
        ] {
            var mixed = first
            mixed[field] = second[field]
            #expect(scene.call(mixed).code == code)
        }
        var bare = first
        bare["SessionToken"] = nil
        #expect(scene.call(bare).code == unknown)
    }

    @Test(arguments: DenyScene.regions) func aDenyOfTheRoleAppliesToTheNextRequest(region: String) {
        let scene = SessionScene(region)
        let session = scene.assume()
        #expect(scene.call(session).status == 200)
        scene.base.deny("'Action':'events:*','Resource':'*'")
        let name = "arn:\(scene.base.partition):sts::\(DenyScene.account):assumed-role/admin/job"
        #expect(scene.call(session).message?.contains("\(name) is not authorized") == true)
    }

    @Test func aSessionPolicyLimitsEveryOperation() throws {
        let scene = SessionScene()
        let policy = #"{\'Statement\':{\'Effect\':\'Allow\',\'Action\':\'s3:GetObject\',\'Resource\':\'*\'}}"#
        let token = try #require(scene.assume(",'Policy':'\(policy)'")["SessionToken"]?.string)
        let caller = Caller(try #require(scene.api.parts.sessions.verify(token, digest: WeakDigest())).session)
        for row in DenyTable(scene.base).rows {
            let input = DenyScene.object(row.fields.replacing("@", with: row.resource.spellings[0]))
            let call = APICall(
                caller: caller,
                region: scene.api.region,
                requestID: "id",
                now: scene.api.shard.now,
                input: input,
                endpoint: "",
                work: WorkBudget()
            )
            var message = ""
            scene.base.operations[row.operation]?.run(call) {
                if case .failure(let error) = $0 { message = error.message }
            }
            scene.api.shard.run()
            #expect(message.contains("session policy"), "\(row.operation)")
        }
    }

    @Test func aRoleThatIsDeclaredAgainDoesNotReviveItsSessions() {
        let scene = SessionScene()
        let session = scene.assume()
        #expect(scene.call(session).status == 200)
        scene.api.router.decider.directory = IdentityDirectory()
        scene.api.parts.sessions.declaredRolesChanged()
        #expect(scene.call(session).code == unknown)
        scene.base.deny(nil)
        #expect(scene.call(scene.assume()).status == 200)
        #expect(scene.call(session).code == unknown)
    }

    @Test func keysRotateWithoutEndingSessionsAndAreDeletedWhenUnused() throws {
        let scene = SessionScene()
        let table = scene.api.parts.sessions.keys.table
        _ = scene.assume()
        let key = try #require(table.keys(of: scene.api.accounts[0]).first)
        let first = table[key]?.current
        scene.api.shard.advance(by: .seconds(86_000))
        let late = scene.assume()
        #expect(scene.call(late).status == 200 && table[key]?.current == first)
        scene.api.shard.advance(by: .seconds(1_000))
        #expect(scene.call(scene.assume()).status == 200 && scene.call(late).status == 200)
        #expect(table[key]?.current != first)
        scene.api.shard.advance(by: .seconds(74 * 3_600))
        #expect(table[key] == nil)
    }

    @Test func aRoleInUseCanBeAssumedWhileTheStoreIsFull() {
        let scene = SessionScene()
        _ = scene.assume()
        scene.api.shard.advance(by: .seconds(90_000))
        scene.api.store.faults.isFull = true
        #expect(scene.call(scene.assume()).status == 200)
    }

    @Test func strictCompatibilityRefusesTheRoot() {
        let form = "Action=AssumeRole&RoleSessionName=job&RoleArn=arn:aws:iam::111122223333:role/r"
        #expect(APIScene(isStrict: true).form(form, service: "sts").text.contains("may not be assumed by root"))
    }

    @Test func noAlteredTokenIsAccepted() throws {
        let scene = SessionScene()
        let text = try #require(
            scene.assume(",'Tags':[{'Key':'k','Value':'v'}],'SourceIdentity':'me'")["SessionToken"]?.string
        )
        let bytes = Base64.decode(text.utf8.span) ?? []
        var (random, parsed) = (SeededGenerator(seed: 1), 0)
        for _ in 0..<3_000 {
            let inner = Base64.encode(bytes.mutated(using: &random))
            for altered in [inner, String(decoding: Array(text.utf8).mutated(using: &random), as: UTF8.self)]
            where altered != text {
                #expect(scene.api.parts.sessions.verify(altered, digest: WeakDigest()) == nil)
                guard let token = SessionToken(parsing: altered) else { continue }
                parsed += 1
                #expect(token.claims.bytes == token.body)
            }
        }
        #expect(parsed > 500)
    }
}
