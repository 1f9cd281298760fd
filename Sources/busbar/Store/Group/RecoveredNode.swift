import AdminAPI
import ArgumentParser
import Backups
import EventModel
import Foundation
import NodeSettings
import NodeSupport

/// The admin API and the files of a cell on the machine of a recovery.
struct RecoveredNode: GroupNode {
    let cell: String
    let configurationName: String

    private var client: AdminClient {
        get throws { try AdminOptions.parse(["--config", configurationName]).client(nil) }
    }

    func isRunning() throws -> Bool { try client.isListening }

    func isIssuing() throws -> Bool { try client.ifAvailable(\.kits) != nil && client.ifAvailable(\.registry) != nil }

    func hasChores() throws -> Bool { try client.ifAvailable(\.kits)?.pending.isEmpty != true }

    func accounts() throws -> Set<String>? { try client.ifAvailable(\.accounts).map { Set($0.accounts) } }

    func grants() throws -> [String: AccountSettlement.Grant]? {
        try client.ifAvailable(\.grants)?.accounts.reduce(into: [:]) { grants, known in
            grants[known.account] = AccountSettlement.Grant(
                cell: known.cell,
                organization: known.organization,
                destination: known.destination,
                isCovered: known.isCovered
            )
        }
    }

    func move(of account: String) throws -> String? {
        let view: MoveView? = try client.ifAvailable(\.moveStatus, AccountID.argument(account))
        return view?.state == .moving ? view?.text ?? "" : nil
    }

    func grant(_ account: String, organization: String?, to cell: String) throws {
        var input: GrantInput = try .with { $0.accounts = [account] }
        input.cell = cell
        input.organization = organization
        input.force = true
        try client.call(\.grant, input)
    }

    func identities(of account: String) throws -> [UInt8]? {
        let id: AccountID = try AccountID.argument(account)
        let book: TenantBook = try TenantFiles(configurationName).book()
        return book.movableAccounts[account] == nil ? nil : try book.exported(id)
    }

    func take(_ identities: [UInt8], of account: String) throws {
        let id: AccountID = try AccountID.argument(account)
        try change(id, isHosted: true) { book in
            try book.checkArrival(of: id)
            try book.take(identities, of: id)
        }
    }

    func remove(_ account: String) throws {
        let id: AccountID = try AccountID.argument(account)
        try change(id, isHosted: false) { $0.release(id) }
    }

    private func change(_ account: AccountID, isHosted: Bool, _ body: (inout TenantBook) throws -> Void) throws {
        let client: AdminClient = try client
        guard client.isListening else { return try TenantFiles(configurationName).edit(body) }
        try IdentityPlace.submit(at: configurationName, to: client, body)
        guard try client.call(\.account, account).isHosted == isHosted else {
            throw RecoveryFailure("\(cell) has not taken the change of account \(account). Run the command again")
        }
    }

    func clearSuspension(of account: String) throws {
        let id: AccountID = try AccountID.argument(account)
        var status: PurgeView = try client.call(\.purgeStatus, id)
        guard status.resources.object?.members.map(\.key) == ["records of suspensions"] else { return }
        status = try client.call(\.purge, .with { $0.account = account })
        let deadline: ContinuousClock.Instant = .now + .seconds(120)
        while status.isPending {
            if let fault: String = status.fault { throw RecoveryFailure(fault) }
            guard .now < deadline else {
                throw RecoveryFailure("\(cell) has not deleted the suspension of \(account) yet. Run the command again")
            }
            Thread.sleep(forTimeInterval: 0.25)
            status = try client.call(\.purgeStatus, id)
        }
    }
}
