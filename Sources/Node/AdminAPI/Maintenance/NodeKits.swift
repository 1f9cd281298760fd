import Backups
import EventModel
import NodeSettings
import NodeSupport
import SansIO

/// The admin routes and the doctor's checks of a `KitKeeper`. Belongs to the shard.
package final class NodeKits {
    package let keeper: KitKeeper
    /// Seals what a further cell of the group needs, given the kits.
    package var handOver: ([KitRecipient], @escaping (Result<String, any Error>) -> Void) -> Void = {
        $1(.failure(RecoveryFailure("this node has no configuration file")))
    }
    private let cell: String
    private let clock: any ClockPort
    /// Whether the bucket has the present keys and escrow; nil without an offsite backup.
    private let isUploaded: () -> Bool?

    private static let rehearsalLifetime: Duration = .seconds(100 * 86_400)

    package init(_ keeper: KitKeeper, cell: String, clock: any ClockPort, isUploaded: @escaping () -> Bool?) {
        self.keeper = keeper
        self.cell = cell
        self.clock = clock
        self.isUploaded = isUploaded
    }

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.kits) { [unowned self] _, reply in reply.send(view) }
        routes.serve(\.addKit) { [unowned self] input, reply in
            guard input.cell == cell else { return reply.refuse("this is cell \(cell)", status: 409) }
            let recipient: KitRecipient = KitRecipient(
                publicKey: input.publicKey,
                credential: input.credential,
                written: Int64(input.written)
            )
            guard input.replace != true else { return keeper.replace(by: recipient, completion: respond(reply)) }
            keeper.register(recipient, isFromFile: false, completion: respond(reply))
        }
        routes.serve(\.backupHandover) { [unowned self] _, reply in
            handOver(keeper.table.kits.map(\.recipient)) { result in
                switch result {
                case .success(let sealed): reply.send(HandoverView(sealed: sealed))
                case .failure(let error): reply.refuse("\(error)", status: 409)
                }
            }
        }
        routes.serve(\.noteRehearsal) { [unowned self] input, reply in
            guard let time: Timestamp = input.time.map({ Timestamp(rfc3339: $0) }) ?? clock.wall else {
                return reply.refuse(RehearsalInput.usage)
            }
            guard input.cell == nil || input.cell == cell else {
                return reply.refuse("this is cell \(cell)", status: 409)
            }
            keeper.noteRehearsal(at: time, completion: respond(reply))
        }
    }

    private func respond(_ reply: AdminReply<KitsView>) -> KitKeeper.Completion {
        { [self] error in
            guard let error else { return reply.send(view) }
            reply.refuse("\(error)", status: error is RecoveryFailure ? 409 : 503)
        }
    }

    private var view: KitsView {
        var pending: [KitsView.Pending] = keeper.pending.map { KitsView.Pending(task: $0.task, problem: $0.problem) }
        if isUploaded() == false { pending.append(KitsView.Pending(task: "uploading the escrow and the backup keys")) }
        let kits: [KitsView.Kit] = keeper.table.kits.map {
            KitsView.Kit(
                id: $0.recipient.id,
                written: CivilTime(Timestamp(milliseconds: $0.recipient.written)).iso8601,
                hasCredential: $0.credential?.isEmpty == false,
                revoked: $0.credential == "" ? true : nil
            )
        }
        return KitsView(cell: cell, kits: kits, pending: pending, rehearsal: rehearsed.map { CivilTime($0).iso8601 })
    }

    private var rehearsed: Timestamp? { keeper.table.rehearsed.map { Timestamp(milliseconds: $0) } }

    package var diagnosis: Diagnosis {
        var diagnosis: Diagnosis = Diagnosis()
        func warn(_ check: String, _ problem: String, _ remedy: String) {
            diagnosis.findings.append(Finding(.warning, check, cell, problem, remedy: remedy))
        }
        for work in keeper.pending where work.isLasting {
            let remedy: String = "Correct that. `busbar kit list` shows when it is done."
            warn("kit", "\(work.task) fails: \(work.problem ?? "")", remedy)
        }
        for kit in keeper.table.kits where kit.credential == "" {
            let problem: String =
                "the kit \(kit.recipient.id) can no longer enroll a machine: the issuing cell has revoked its credential"
            warn("kit", problem, "Write a new kit with `busbar kit replace FILE`.")
        }
        if keeper.table.kits.count >= KitTable.maximumKits {
            let problem: String = "it has \(keeper.table.kits.count) recovery kits, so a further one would become stale"
            warn("kit", problem, "Run `busbar kit replace FILE`, and keep that kit. It needs no renewal.")
        }
        if let rehearsed, clock.wall - rehearsed > Self.rehearsalLifetime {
            let problem: String = "no rehearsal of its recovery has passed since \(CivilTime(rehearsed).iso8601)"
            warn("rehearsal", problem, "Run `busbar recover --rehearse` (docs/operations/disaster-recovery.md).")
        }
        diagnosis.rehearsal = rehearsed.map { CivilTime($0).iso8601 } ?? (isUploaded() == nil ? nil : "never")
        return diagnosis
    }
}
