import SansIO
import StorePorts

/// Keeps the recovery kits of a cell useful: it registers them, seals the escrow to them, and replaces them. It also revokes the nodes
/// that a recovery has left behind. It runs wherever the store serves, and belongs to the shard.
package final class KitKeeper {
    package typealias Completion = ((any Error)?) -> Void

    /// What the keeper needs of the node and its control plane.
    package struct Duties {
        package typealias Reading = (@escaping (Result<[UInt8], any Error>) -> Void) -> Void
        package typealias Registration = ([String], [String], [String], @escaping (Result<[String], any Error>) -> Void)
            -> Void

        /// Reads the present files.
        let readEscrow: Reading
        /// Gives the issuer the public halves that are active, those that are withdrawn, and the present certificates, and gets a
        /// certificate for each active one. It gets none unless another cell issues the node's certificates, and knows recovery credentials.
        let registerCredentials: Registration
        /// Revokes the nodes of this cell that are no members, and were enrolled before a time or have a name.
        let revokeOthers: (Timestamp, String?, @escaping Completion) -> Void
        /// Completes when the store is wrapped with a root key that was made for an ID, or if the node holds no root key itself.
        let rotateRootKey: (String, @escaping Completion) -> Void

        package init(
            readEscrow: @escaping Reading,
            registerCredentials: @escaping Registration,
            revokeOthers: @escaping (Timestamp, String?, @escaping Completion) -> Void,
            rotateRootKey: @escaping (String, @escaping Completion) -> Void
        ) {
            self.readEscrow = readEscrow
            self.registerCredentials = registerCredentials
            self.revokeOthers = revokeOthers
            self.rotateRootKey = rotateRootKey
        }
    }

    package struct Ports {
        let store: any StorePort
        let keyring: BackupKeyring
        let tools: BackupTools
        let certificates: any CertificatePort
        let side: any SidePort
        let clock: any ClockPort
        let log: TrustLog

        package init(
            store: any StorePort,
            keyring: BackupKeyring,
            tools: BackupTools,
            certificates: any CertificatePort,
            side: any SidePort,
            clock: any ClockPort,
            log: TrustLog
        ) {
            self.store = store
            self.keyring = keyring
            self.tools = tools
            self.certificates = certificates
            self.side = side
            self.clock = clock
            self.log = log
        }
    }

    /// What an escrow was sealed from.
    struct Deposit: Equatable, Sendable {
        let content: [UInt8]
        let kits: [KitTable.Kit]
    }

    package private(set) var table: KitTable = KitTable()

    let duties: Duties
    let ports: Ports
    /// Nil until this keeper has stored an escrow.
    var deposit: Deposit?
    /// The escrow of an earlier leader.
    private(set) var inherited: [UInt8]?
    /// Whether the table has a change that the store lacks.
    private var isUnsaved: Bool = false
    private let changes: SerialChanges = SerialChanges()

    private(set) lazy var escrow: Chore = chore(KitKeeper.storeEscrow)
    /// Daily, so that an issuer that was restored learns them again.
    private(set) lazy var credentials: Chore = chore(every: .seconds(86_400), KitKeeper.registerCredentials)
    private(set) lazy var rootKey: Chore = chore(KitKeeper.replaceRootKey)
    private(set) lazy var revocations: Chore = chore(KitKeeper.revokeLost)

    package init(_ duties: Duties, ports: Ports) {
        self.duties = duties
        self.ports = ports
    }

    private var chores: [Chore] { [escrow, credentials, rootKey, revocations] }

    private func chore(every period: Duration? = nil, _ work: @escaping (KitKeeper) -> (@escaping Completion) -> Void)
        -> Chore
    {
        Chore(clock: ports.clock, period: period) { [weak self] done in
            if let self { work(self)(done) }
        }
    }

    /// Reads the rows, and continues the work of the former leader. Nothing else may be called before it has completed.
    ///
    /// `kit` is the one that this machine has a record of, and `recovery` the one that has made its store. The kit is registered first,
    /// because a store from before it would have the issuer revoke its credential.
    package func start(kit: KitRecipient?, recovery: Recovery?, completion: @escaping Completion) {
        ports.store.configuration(keys: [KitTable.row, Escrow.row]) { [self] result in
            do {
                let rows: [ConfigurationEntry?] = try result.get()
                guard let stored: KitTable = rows[0].map({ KitTable(json: $0.value) }) ?? KitTable() else {
                    throw RecoveryFailure("the row \(KitTable.row) is malformed")
                }
                table = stored
                inherited = rows[1]?.value
            } catch {
                return completion(error)
            }
            guard let kit else { return begin(after: recovery, completion) }
            register(kit, isFromFile: true) { [self] error in
                if let error {
                    ports.log.notice("this machine's recovery kit is not registered", ["reason": "\(error)"])
                }
                begin(after: recovery, completion)
            }
        }
    }

    private func begin(after recovery: Recovery?, _ completion: @escaping Completion) {
        if let recovery, recovery.hasLostNodes, table.recovered != recovery.time {
            table.recovered = recovery.time
            table.hasLostNodes = true
            table.unusedName = recovery.freshName == recovery.node ? nil : recovery.freshName
            isUnsaved = true
        }
        for chore in chores { chore.run() }
        completion(nil)
    }

    package func stop() { for chore in chores { chore.stop() } }

    /// Call it when a file of the escrow may have changed. Completes when the store has the present files.
    package func refreshEscrow(completion: @escaping Completion = { _ in }) { escrow.run(completion: completion) }

    /// Adds a kit. It can be repeated, and ``pending`` shows the rest of the work. A ``RecoveryFailure`` is a refusal.
    ///
    /// `isFromFile` is true of a kit that a member knows only from its record.
    package func register(_ recipient: KitRecipient, isFromFile: Bool, completion: @escaping Completion) {
        serially(completion) { [self] done in
            guard !table.has(recipient.id) else { return done(nil) }
            do {
                try recipient.check(with: ports.tools.sealer, ports.certificates)
                try table.checkAdding(recipient, isFromFile: isFromFile)
            } catch {
                return done(error)
            }
            ports.keyring.add(recipient: recipient.keyBytes) { [self] result in
                if case .failure(let error) = result { return done(error) }
                ports.log.notice("a recovery kit is registered", ["kit": recipient.id])
                write({ $0.kits.append(KitTable.Kit(recipient: recipient)) }, done)
            }
        }
    }

    /// Locks all other kits out of later backups. It can be repeated, and ``pending`` shows the rest of the work.
    ///
    /// The goal is stored before the backup key changes, so that no kit is added in between. The kit's public key is stored after it,
    /// so that it is in no backup that a replaced kit can read.
    package func replace(by recipient: KitRecipient, completion: @escaping Completion) {
        serially(completion) { [self] done in
            var next: KitTable = table
            do {
                try recipient.check(with: ports.tools.sealer, ports.certificates)
                try next.beginReplacement(by: recipient)
            } catch {
                return done(error)
            }
            guard next.replacement?.time == nil else { return done(nil) }
            write({ $0 = next }) { [self] error in
                if let error { return done(error) }
                ports.keyring.replace(recipientsBy: recipient.keyBytes, now: ports.clock.wall) { [self] result in
                    if case .failure(let error) = result { return done(error) }
                    ports.log.notice("the recovery kits are replaced", ["kit": recipient.id])
                    write({ $0.retireAll(but: recipient, now: ports.clock.wall) }, done)
                }
            }
        }
    }

    /// Notes that a rehearsal has passed.
    package func noteRehearsal(at time: Timestamp, completion: @escaping Completion) {
        guard time.milliseconds >= 0, time <= ports.clock.wall + .seconds(3_600) else {
            return completion(RecoveryFailure("the time of the rehearsal is in the future; check the clocks"))
        }
        change(completion) { $0.rehearsed = time.milliseconds }
    }

    /// In turn with ``replace(by:completion:)``, so that it cannot open the generation of a later replacement to the former root key.
    func admitRootKey(after goal: KitTable.Replacement, _ completion: @escaping Completion) {
        serially(completion) { [self] done in
            guard table.replacement?.kit == goal.kit else { return done(nil) }
            ports.keyring.admitRootKey { [self] result in
                if case .failure(let error) = result { return done(error) }
                write({ $0.replacement?.isRootKeyReplaced = true }, done)
            }
        }
    }

    func change(_ completion: @escaping Completion, _ edit: @escaping (inout KitTable) -> Void) {
        serially(completion) { [self] done in write(edit, done) }
    }

    /// Runs a change of the table after the earlier ones, and then the chores that it has given work.
    private func serially(_ completion: @escaping Completion, _ work: @escaping (@escaping Completion) -> Void) {
        changes.run { [self] end in
            let before: KitTable = table
            work { [self] error in
                let after: KitTable = table
                end {
                    if after.kits != before.kits { escrow.run() }
                    if after.kits.map(\.recipient) != before.kits.map(\.recipient) { credentials.run() }
                    if after.kits.first?.recipient != before.kits.first?.recipient { rootKey.run() }
                    completion(error)
                }
            }
        }
    }

    private func write(_ edit: (inout KitTable) -> Void, _ done: @escaping Completion) {
        var next: KitTable = table
        edit(&next)
        guard next != table || isUnsaved else { return done(nil) }
        ports.store.configure([next.change]) { [self, next] result in
            if case .failure(let error) = result { return done(error) }
            table = next
            isUnsaved = false
            done(nil)
        }
    }
}
