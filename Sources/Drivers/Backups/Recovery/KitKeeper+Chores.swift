import SansIO
import StorePorts

/// The work that follows from the table. Each piece can be interrupted anywhere, and the next leader continues it.
extension KitKeeper {
    /// Work that is not done yet.
    package struct Pending: Equatable, Sendable {
        package let task: String
        /// Why the last attempt has failed.
        package let problem: String?
        /// Whether it has failed for longer than a failover takes.
        package let isLasting: Bool
    }

    /// Empty when the kits are in full effect, and the lost nodes are revoked. The upload to a bucket is not part of it.
    package var pending: [Pending] {
        var found: [Pending] = []
        func note(_ task: String, _ chore: Chore) {
            if chore.isDone { return }
            found.append(Pending(task: task, problem: chore.problem, isLasting: chore.lastingProblem != nil))
        }
        note("sealing the present files to the kits", escrow)
        note("registering the kits' credentials with the issuing cell", credentials)
        note("rotating the root key that the replaced kits have", rootKey)
        note("revoking the nodes from before the recovery", revocations)
        if let replacement: KitTable.Replacement = table.replacement, replacement.time == nil {
            found.append(Pending(task: "replacing the kits", problem: "the command was interrupted", isLasting: true))
        }
        return found
    }

    func storeEscrow(_ done: @escaping Completion) {
        guard !table.kits.isEmpty else { return done(nil) }
        duties.readEscrow { [self] result in
            switch result {
            case .success(let content): store(Deposit(content: content, kits: table.kits), done)
            case .failure(let error):
                // A new bucket is better off with an outdated one than with none.
                if deposit == nil, let inherited { ports.keyring.setEscrow(inherited) }
                done(error)
            }
        }
    }

    private func store(_ next: Deposit, _ done: @escaping Completion) {
        guard next != deposit else { return done(nil) }
        ports.side.run { [tools = ports.tools] in
            Result { try Escrow.seal(next.content, for: next.kits, tools: tools) }
        } then: { [self] result in
            let sealed: [UInt8]
            do { sealed = try result.get() } catch { return done(error) }
            ports.store.configure([ConfigurationChange(key: Escrow.row, value: sealed)]) { [self] result in
                if case .failure(let error) = result { return done(error) }
                deposit = next
                ports.keyring.setEscrow(sealed)
                done(nil)
            }
        }
    }

    func registerCredentials(_ done: @escaping Completion) {
        guard !table.kits.isEmpty else { return done(nil) }
        // An issuer that was restored may have forgotten which keys it has revoked.
        let asked: [KitRecipient] = table.kits.filter { $0.credential != "" }.map(\.recipient)
        let held: [String] = table.kits.compactMap(\.credential).filter { !$0.isEmpty }
        duties.registerCredentials(asked.map(\.credential), table.withdrawn, held) { [self] result in
            let certificates: [String]
            do { certificates = try result.get() } catch { return done(error) }
            guard certificates.isEmpty || certificates.count == asked.count else {
                return done(RecoveryFailure("the response of the issuing cell is malformed"))
            }
            change(done) { table in
                for (recipient, certificate) in zip(asked, certificates) {
                    guard let index: Int = table.kits.firstIndex(where: { $0.recipient == recipient }) else { continue }
                    table.kits[index].credential = certificate
                }
            }
        }
    }

    /// The escrow comes first, so that no new root key is sealed to a replaced kit.
    func replaceRootKey(_ done: @escaping Completion) {
        guard let goal: KitTable.Replacement = table.replacement, goal.time != nil, !goal.isRootKeyReplaced else {
            return done(nil)
        }
        escrow.run { [self] error in
            if let error { return done(error) }
            duties.rotateRootKey(goal.kit) { [self] error in
                if let error { return done(error) }
                admitRootKey(after: goal, done)
            }
        }
    }

    /// The goal is stored first, so that another leader continues it.
    func revokeLost(_ done: @escaping Completion) {
        guard table.hasLostNodes, let time: Int64 = table.recovered else { return done(nil) }
        let stored: Completion = { [self] error in
            if let error { return done(error) }
            duties.revokeOthers(Timestamp(milliseconds: time), table.unusedName) { [self] error in
                if let error { return done(error) }
                ports.log.notice("the nodes from before the recovery are revoked")
                change(done) { $0.hasLostNodes = false }
            }
        }
        change(stored) { _ in }
    }
}
