import MemoryPorts
import Offsite
import SansIO
import StorePorts
import Synchronization
import TLS
import Testing

@testable import Backups

@Suite final class KitKeeperTests {
    private let shard = VirtualShard()
    private lazy var store = MemoryStore { [shard] in shard.post($0) }
    private lazy var keyring = BackupKeyring(store: store, cipher: OpenSSLCipher())
    private var keeper: KitKeeper?
    /// Nil while they cannot be read.
    private var files: String? = "first"
    private var isIssuerAway = false
    private var isRotationStuck = false
    private var active: [String] = []
    private var revoked: [String] = []
    private var withdrawn: [String] = []
    private var revocations: [Timestamp] = []
    private var unusedName: String?
    /// The escrow at each rotation of the root key.
    private var rotations: [[UInt8]] = []

    @discardableResult
    private func lead(kit: KitSecret? = nil, after recovery: Recovery? = nil) throws -> KitKeeper {
        keeper?.stop()
        let away = RecoveryFailure("no route")
        let duties = KitKeeper.Duties { [unowned self] done in
            done(files.map { .success(Array($0.utf8)) } ?? .failure(RecoveryFailure("a typo")))
        } registerCredentials: { [unowned self] present, former, _, done in
            guard !isIssuerAway else { return done(.failure(away)) }
            (active, withdrawn) = (present, former)
            done(.success(present.map { self.revoked.contains($0) ? "" : "certificate of \($0)" }))
        } revokeOthers: { [unowned self] time, unused, done in
            unusedName = unused
            if !isIssuerAway { revocations.append(time) }
            done(isIssuerAway ? away : nil)
        } rotateRootKey: { [unowned self] _, done in
            rotations.append(keyring.shared.content.withLock { $0.escrow } ?? [])
            if !isRotationStuck { done(nil) }
        }
        let ports = KitKeeper.Ports(
            store: store,
            keyring: keyring,
            tools: .system,
            certificates: OpenSSLCertificates(),
            side: InlineWork(),
            clock: shard,
            log: TrustLog { _, _, _ in }
        )
        let next = KitKeeper(duties, ports: ports)
        keeper = next
        #expect(outcome { next.start(kit: kit?.recipient, recovery: recovery, completion: $0) } == "done")
        return next
    }

    private func outcome(_ work: (@escaping KitKeeper.Completion) -> Void) -> String {
        var result = "pending"
        work { result = $0.map { "\($0)" } ?? "done" }
        shard.run()
        return result
    }

    private func makeKit() throws -> KitSecret {
        try KitSecret(sealer: .system, certificates: OpenSSLCertificates(), now: shard.now)
    }

    private var sealed: [UInt8] {
        var value: [UInt8] = []
        store.configuration(keys: [Escrow.row]) { value = ((try? $0.get())?.first ?? nil)?.value ?? [] }
        shard.run()
        return value
    }

    private func read(_ escrow: [UInt8], with kit: KitSecret) throws -> String? {
        try Escrow.open(escrow, with: kit, tools: .system).map { String(decoding: $0.content, as: UTF8.self) }
    }

    @Test func theEscrowFollowsTheFilesForEveryKit() throws {
        let (first, second, stranger) = (try makeKit(), try makeKit(), try makeKit())
        let keeper = try lead(kit: first)
        #expect(outcome { keeper.register(second.recipient, isFromFile: false, completion: $0) } == "done")
        files = "second"
        #expect(outcome { keeper.refreshEscrow(completion: $0) } == "done")
        let escrow = sealed
        #expect(try [first, second, stranger].map { try read(escrow, with: $0) } == ["second", "second", nil])
        let credential = try Escrow.open(escrow, with: second, tools: .system)?.credential
        #expect(credential == "certificate of \(second.recipient.credential)")
        #expect(keyring.keys.recipients.count == 2 && keeper.pending.isEmpty)
        #expect(outcome { keeper.refreshEscrow(completion: $0) } == "done" && sealed == escrow, "nothing has changed")
    }

    @Test func aRevokedCredentialIsNotOfferedToAnIssuerThatHasForgottenIt() throws {
        let (old, new) = (try makeKit(), try makeKit())
        revoked = [old.recipient.credential]
        try lead(kit: old)
        revoked = []
        let keeper = try lead(kit: old)
        #expect(outcome { keeper.register(new.recipient, isFromFile: false, completion: $0) } == "done")
        #expect(active == [new.recipient.credential] && keeper.pending.isEmpty)
        #expect(keeper.table.kits.map(\.credential) == ["", "certificate of \(new.recipient.credential)"])
    }

    @Test func noAlteredEscrowOpens() throws {
        let kit = try makeKit()
        try lead(kit: kit)
        let escrow = sealed
        for index in stride(from: 0, to: escrow.count, by: 7) {
            var altered = escrow
            altered[index] ^= 1
            #expect(((try? read(altered, with: kit)) ?? nil) == nil)
            #expect(((try? read(Array(escrow.prefix(index)), with: kit)) ?? nil) == nil)
        }
    }

    @Test func filesThatCannotBeUsedLeaveTheFormerEscrowAndAreReported() throws {
        let kit = try makeKit()
        let keeper = try lead(kit: kit)
        files = String(repeating: "x", count: Escrow.maximumBytes + 1)
        #expect(outcome { keeper.refreshEscrow(completion: $0) }.contains("exceed"))
        files = nil
        shard.advance(by: .seconds(60))
        #expect(keeper.pending.map(\.problem) == ["a typo"] && keeper.pending.allSatisfy(\.isLasting))
        #expect(try read(sealed, with: kit) == "first")
        files = "corrected"
        shard.advance(by: .seconds(120))
        #expect(try read(sealed, with: kit) == "corrected" && keeper.pending.isEmpty)
    }

    @Test func aReplacementOutlastsAFailoverAndAnAbsentIssuer() throws {
        let (old, unknown, new) = (try makeKit(), try makeKit(), try makeKit())
        var keeper = try lead(kit: old)
        #expect(outcome { keeper.replace(by: old.recipient, completion: $0) }.contains("is not new"))
        (isRotationStuck, isIssuerAway) = (true, true)
        #expect(outcome { keeper.replace(by: new.recipient, completion: $0) } == "done")
        #expect(keeper.pending.count == 2 && !keyring.keys.isOpenToRootKey)
        let generation = keyring.keys.generation
        (isRotationStuck, isIssuerAway) = (false, false)
        keeper = try lead(kit: old)
        #expect(outcome { keeper.replace(by: new.recipient, completion: $0) } == "done")
        #expect(keeper.pending.isEmpty && keyring.keys.isOpenToRootKey && keyring.keys.generation == generation)
        #expect(generation > 0 && keyring.keys.recipients == [new.recipient.keyBytes])
        #expect(active == [new.recipient.credential] && withdrawn == [old.recipient.credential])
        #expect(rotations.count == 2)
        for escrow in rotations + [sealed] {
            #expect(try [old, new].map { try read(escrow, with: $0) } == [nil, "first"])
        }
        #expect(outcome { keeper.register(old.recipient, isFromFile: false, completion: $0) }.contains("was replaced"))
        #expect(
            outcome { keeper.register(unknown.recipient, isFromFile: true, completion: $0) }.contains("was replaced")
        )
    }

    @Test func lostNodesAreRevokedOnceAlsoByAnotherLeader() throws {
        let recovery = RecoveryTests.make(.disaster, .nodeAuthority)
        isIssuerAway = true
        #expect(try lead(after: recovery).pending.count == 1)
        let other = try lead()
        isIssuerAway = false
        shard.advance(by: .seconds(5))
        #expect(other.pending.isEmpty && revocations == [Timestamp(milliseconds: recovery.time)])
        #expect(unusedName == recovery.freshName)
        try lead(after: recovery)
        try lead(after: RecoveryTests.make(.rehearsal, .own))
        #expect(revocations.count == 1)
    }

    @Test func badInputIsRefused() throws {
        let keeper = try lead()
        let good = try makeKit().recipient
        for bad in [
            KitRecipient(publicKey: "zz", credential: good.credential, written: 0),
            KitRecipient(publicKey: String(repeating: "0", count: 64), credential: good.credential, written: 0),
            KitRecipient(publicKey: good.publicKey, credential: "none", written: 0),
            KitRecipient(publicKey: good.publicKey, credential: good.credential, written: .max),
        ] {
            #expect(outcome { keeper.register(bad, isFromFile: false, completion: $0) }.contains("malformed"))
            #expect(outcome { keeper.replace(by: bad, completion: $0) }.contains("malformed"))
        }
        #expect(outcome { keeper.noteRehearsal(at: shard.now + .seconds(86_400), completion: $0) }.contains("future"))
        #expect(keeper.table == KitTable())
        let results = try (0...KitTable.maximumKits).map { _ in
            let kit = try makeKit()
            return outcome { keeper.register(kit.recipient, isFromFile: false, completion: $0) }
        }
        #expect(results.dropLast().allSatisfy { $0 == "done" } && results.last?.contains("kit replace") == true)
    }
}
