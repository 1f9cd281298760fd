import AccessPolicy
import Backups
import EventModel
import SansIO

/// What a leader's router and store tell its control plane.
final class ModelLeader: LeaderPort {
    weak var leader: Leadership?

    func place(of account: AccountID) -> AccountPlace {
        guard let leader, leader.accounts.contains(account) else { return .unknown }
        return leader.tenants.first { $0.account == account }?.place ?? .outside
    }

    var uplink: PeerAddress? { leader?.uplink }

    var labelCipher: LabelCipher? {
        leader.flatMap { LabelCipher($0.installation.tools.cipher, storeKey: $0.storeKey.plain) }
    }

    func retentionHours(of account: AccountID) -> Int? { leader?.site.retentions[account] }

    var waitingEvents: [AccountID: UInt64] { leader?.site.backlogs ?? [:] }

    func hasBacklog(for accounts: [AccountID], acceptedUntil time: Timestamp, completion: @escaping (Bool) -> Void) {
        completion(accounts.contains { waitingEvents[$0] != nil })
    }

    func supersede(by succession: CellSuccession) { leader?.site.supersede() }
}

/// An escrow holds only the place of the files on the shelf.
final class ModelEscrow: EscrowPort {
    private weak var leader: Leadership?

    init(_ leader: Leadership) { self.leader = leader }

    func read(group: GroupRecord?, completion: @escaping (Result<[UInt8], any Error>) -> Void) {
        guard let leader else { return }
        let files: NodeFiles = leader.escrowFiles(group: group)
        let place: [UInt8] =
            leader.escrow.flatMap { $0.files == files ? $0.place : nil } ?? leader.installation.escrows.put(files)
        leader.escrow = Leadership.Deposit(files: files, place: place)
        leader.clock.after(.microseconds(100)) { completion(.success(place)) }
    }
}
