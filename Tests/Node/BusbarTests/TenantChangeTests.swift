import AWSWire
import ArgumentParser
import EventModel
import Foundation
import MemoryPorts
import SansIO
import TestSupport
import Testing

@testable import AdminAPI
@testable import NodeSettings
@testable import NodeSupport
@testable import busbar

/// The rules of the routes about tenants, on the files of a single node.
@Suite struct TenantChangeTests {
    private let folder: String
    private let files: TenantFiles
    private let shop: AccountID
    private let other: AccountID
    private let declared: AccountID
    private let token = "a-client-token-of-one-request"

    init() throws {
        folder = try TemporaryFolders.make("busbar-tenant-changes").path
        let text = """
            data: \(folder)
            listeners: [{port: 8080}]
            admin: {port: 9090}
            accounts: [{id: "999988887777", quotas: {queues: 3}}]
            identities: {file: identities.json, sealingKeyFile: \(folder)/key}
            """
        try DurableFile.write(text, to: folder + "/main.yaml")
        files = try TenantFiles(folder + "/main.yaml", environment: [:])
        shop = try #require(AccountID("222233334444"))
        other = try #require(AccountID("333344445555"))
        declared = try #require(AccountID("999988887777"))
    }

    private func add(_ account: AccountID, name: String? = "shop", token: String?, queues: Int = 5) throws
        -> TenantOutcome
    {
        let quotas = [QuotaChange(name: "queues", value: queues)]
        return try files.apply(
            TenantChange(account, .add(.init(name: name, organization: nil, quotas: quotas, clientToken: token)))
        )
    }

    private func failure(_ body: () throws -> Any) -> String {
        do {
            _ = try body()
            return ""
        } catch {
            return (error as? AdminRefusal)?.text ?? "\(error)"
        }
    }

    @Test func aRepetitionReturnsTheSameKeyAndChangesNothing() throws {
        let first = try add(shop, token: token)
        let key = try #require(first.key)
        #expect(first.isChanged && first.tenant?.quotas == ["queues": 5] && key.secret.utf8.count == 40)
        let stored = try CanonicalJSON.encode(files.book().file)
        #expect(!stored.contains(token) && !stored.contains(key.secret))
        let again = try add(shop, token: token, queues: 6)
        #expect(!again.isChanged && again.key?.id == key.id && again.key?.secret == key.secret)
        #expect(again.warnings == ["The account exists with other quotas, which are kept."])
        #expect(failure { try add(shop, token: token + "2") }.contains("no active key of this client token"))
        #expect(failure { try add(shop, name: "store", token: token) }.contains("another name or organization"))
        #expect(try CanonicalJSON.encode(files.book().file) == stored)
    }

    @Test func aTokenOpensOnlyItsOwnActiveKeyAlsoAfterAMove() throws {
        let key = try #require(try add(shop, token: token).key)
        let exported = try files.book().exported(shop)
        try files.edit { $0.release(shop) }
        try files.edit { try $0.take(exported, of: shop) }
        #expect(try add(shop, token: token).key?.secret == key.secret)
        _ = try files.apply(.changeKey(id: key.id, .deactivate))
        _ = try files.apply(.createKey(.init(shop.description), clientToken: nil))
        #expect(failure { try add(shop, token: token) }.contains("no active key of this client token"))
        _ = try files.apply(TenantChange(shop, .remove))
        #expect(try add(shop, token: token).key?.secret != key.secret)
    }

    @Test func aNameIsFreeOnlyWhileNoOtherTenantHasIt() throws {
        _ = try add(shop, token: token)
        let taken = "account \(shop) has the name shop already"
        #expect(failure { try add(other, token: token) } == taken)
        // As in version 0.3.0.
        #expect(try files.add([.init(account: other, name: "shop")], organization: nil).count == 1)
        _ = try files.apply(TenantChange(other, .remove))
        #expect(try files.apply(TenantChange(shop, .remove)).isChanged)
        #expect(try !files.apply(TenantChange(shop, .remove)).isChanged)
        #expect(try add(other, token: token).tenant?.name == "shop")
    }

    @Test func quotasChangeOneByOne() throws {
        _ = try add(shop, token: token)
        let calls = TenantChange.Action.setQuotas([.init(name: "callsPerSecond", value: 9)])
        #expect(try files.apply(TenantChange(shop, calls)).tenant?.quotas == ["queues": 5, "callsPerSecond": 9])
        #expect(try !files.apply(TenantChange(shop, calls)).isChanged)
        let general = TenantChange(shop, .setQuotas([.init(name: "queues", value: nil)]))
        #expect(try files.apply(general).tenant?.quotas == ["callsPerSecond": 9])
        #expect(failure { try add(declared, name: nil, token: token) }.contains("declares account"))
        #expect(try files.book().tenant(declared)?.quotas == ["queues": 3])
    }

    @Test(arguments: [
        (#""name":"a b""#, "a name is"), (#""organization":"""#, "an organization looks"),
        (#""organization":"o-1","noOrganization":true"#, "exclude each other"),
        (#""organizationPaths":["o-1/r-1/"]"#, "begin with its organization"),
        (#""organization":"o-1","organizationPaths":["o-2/r-1/"]"#, "begin with its organization"),
        (#""quotas":{"queue":1}"#, "did you mean 'queues'"), (#""quotas":{"queues":0}"#, "from 1 to"),
        (#""quotas":{"queues":"1"}"#, "from 1 to"), (#""quotas":{"queues":1,"queues":2}"#, "is repeated"),
        (#""quotas":[]"#, "'quotas' has the wrong type"), (#""quota":{}"#, "'quota' is unknown"),
        (#""force":"yes""#, "'force' has the wrong type"), (#""organizationPaths":[1]"#, "'organizationPaths' has the"),
    ])
    func aBadFieldIsNamed(field: String, reason: String) {
        let body = #"{"account":"222233334444","clientToken":"\#(token)",\#(field)}"#
        let text = failure { try AddTenantInput(.admin("POST", "/tenants", body), rest: "").addition() }
        #expect(text.contains(reason), "\(text)")
    }

    @Test func aChangeThatLosesARaceWithARemovalSaysSo() throws {
        var repetition = TenantChange(shop, .add(.init(name: nil, organization: nil, clientToken: token)))
        repetition.lacksGrant = true
        let late = #expect(throws: IdentityFile.Failure.self) { try files.apply(repetition) }
        let quotas = TenantChange(shop, .setQuotas([]))
        let absent = #expect(throws: IdentityFile.Failure.self) { try files.apply(quotas) }
        #expect(late?.kind == .temporary && absent?.kind == .noTenant)
        _ = try add(shop, name: nil, token: token)
        #expect(try !files.apply(repetition).isChanged)
    }

    @Test func additionsWithOneAccountOrNameTakeTurns() {
        let turns = AdditionTurns()
        var ends: [Int: () -> Void] = [:]
        let additions: [(AccountID, String?)] = [(shop, "shop"), (other, "shop"), (shop, nil), (declared, nil)]
        for (index, addition) in additions.enumerated() { turns.run(addition.0, name: addition.1) { ends[index] = $0 } }
        #expect(ends.keys.sorted() == [0, 3])
        let first = ends.removeValue(forKey: 0)
        first?()
        #expect(ends.keys.sorted() == [1, 2, 3])
        for end in Array(ends.values) { end() }
        #expect(turns.count == 0)
    }

    @Test func theAuditLogLacksTheClientToken() {
        let (lines, shard, routes) = (KeptRecords(), VirtualShard(), AdminDispatcher())
        let changes = OperatorChanges(trail: AuditTrail(log: lines, clock: shard, seed: 1), clock: shard)
        routes.audit = { changes }
        routes.serveAll()
        for more in ["", #","unknown":1"#] {
            let body = #"{"account":"222233334444","clientToken":"\#(token)"\#(more)}"#
            #expect(routes.answer(.admin("POST", "/tenants", body), KeptReply()))
        }
        #expect(lines.records.count == 2 && !lines.records.contains { JSONValue.object($0).text.contains(token) })
    }

    @Test func aCommandUsesTheFilesOnlyOfTheNodeThatItCalls() throws {
        func isRemote(_ words: [String], _ environment: [String: String] = [:], in folder: String) throws -> Bool {
            try TenantNodeOptions.parse(words).remoteClient(environment: environment, folder: folder) != nil
        }
        let (own, far) = ("http://127.0.0.1:9090", "http://127.0.0.1:9091")
        let empty = try TemporaryFolders.make("busbar-no-node").path
        #expect(try isRemote(["--admin", far], in: folder) && isRemote(["--admin", own], in: empty))
        #expect(try isRemote([], ["BUSBAR_ADMIN": far], in: empty))
        #expect(try !isRemote(["--admin", own], in: folder) && !isRemote([], in: empty))
        #expect(try !isRemote([], ["BUSBAR_ADMIN": far], in: folder))
        #expect(try !isRemote(["--admin", far, "--config", files.path], in: empty))
    }
}
