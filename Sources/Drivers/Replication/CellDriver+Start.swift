import Consensus
import SansIO
import StorePorts

extension CellDriver {
    private static let roomInterval = Duration.seconds(5)

    /// What this member says of itself; nil until it knows whether it has a log.
    package var greeting: CellGreeting? {
        guard hasLookedForLog else { return nil }
        var greeting = setup.greeting
        guard let replica, let base = cellLog?.base, !replica.members.isEmpty else { return greeting }
        greeting.hasStore = false
        greeting.members = replica.members.map(\.id)
        greeting.first = base.membersIndex == 1 ? base.members.map(CellGreeting.Member.init) : []
        return greeting
    }

    /// Opens the log, or finds out how the cell begins, and takes part.
    package func begin(after history: RestartHistory) {
        if history.pause > .zero {
            setup.log.warning("this member failed several times and waits", metadata: ["pause": "\(history.pause)"])
        }
        _ = clock.schedule(after: history.pause, for: .node) { [self] in
            // A large log takes long to read, and the event loop stands still meanwhile.
            if history.needsRoom, ports.disk.freeBytes ?? .max < neededBytes { ports.host.blocking(shedLog) }
            waitForRoom(if: history.needsRoom) { [self] in ports.host.blocking(openLog) }
        }
    }

    /// The free bytes with which a member begins again after a write has failed for lack of space.
    private var neededBytes: UInt64 { max(setup.minimumFreeBytes, 64 << 20) }

    private func shedLog() {
        do throws(LogError) {
            try LogShedding.dropPersistedFiles(of: ports.disk.openLog())
        } catch {
            // The log is opened again when the disk has room, and damage is handled then.
            setup.log.warning("the log cannot be shortened", metadata: ["reason": "\(error)"])
        }
    }

    /// Waits until the disk has room, if it had none before.
    private func waitForRoom(if isNeeded: Bool, hasSaidSo: Bool = false, then next: @escaping () -> Void) {
        let (directory, free, needed) = (ports.disk.location, ports.disk.freeBytes, neededBytes)
        guard isNeeded, let free, free < needed else { return next() }
        if !hasSaidSo {
            let text = "\(free >> 20) of \(needed >> 20) MB"
            setup.log.error("waiting for free disk space", metadata: ["directory": "\(directory)", "free": "\(text)"])
            setup.board.update { $0.obstacle = "the disk is full" }
        }
        _ = clock.schedule(after: Self.roomInterval, for: .node) { [self] in
            waitForRoom(if: true, hasSaidSo: true, then: next)
        }
    }

    private func openLog() {
        do throws(LogError) {
            let cellLog = try ports.disk.openLog()
            if let obstacle = StoreMark.obstacle(to: cellLog.base.format) {
                onEvent?(.failed(obstacle))
                return
            }
            hasLookedForLog = true
            guard cellLog.base.index == 0, cellLog.lastIndex == 0 else {
                let (last, base) = ("\(cellLog.lastIndex)", "\(cellLog.base.index)")
                setup.log.info("the log is open", metadata: ["lastEntry": "\(last)", "base": "\(base)"])
                try takePart(cellLog)
                return compareAddresses()
            }
            gathering.onWait = { [board = setup.board, host = ports.host] reason in
                board.update { $0.obstacle = reason }
                host.show("waiting for the cell to form: \(reason)")
            }
            gathering.start { [weak self] decision in self?.form(decision, cellLog) }
        } catch {
            failed(error)
        }
    }

    /// The others use the addresses in the log, so a changed configuration alone does not help.
    private func compareAddresses() {
        for member in replica?.members ?? [] {
            guard let configured = setup.members.members.first(where: { $0.name == member.name }),
                configured.endpoint != member.endpoint, !setup.moves.contains(where: { $0.name == member.name })
            else { continue }
            setup.log.warning(
                "the cell knows a member at another address than `cell.members`: correct the file, or run `busbar cell set-address` on that member",
                metadata: ["member": "\(member.name)", "known": "\(member.endpoint)"]
            )
        }
    }

    /// Begins anew after a failure of the log. If the log cannot be used any more, the member waits to be added again.
    func failed(_ error: LogError) {
        switch error.code {
        case .full: restart(.full(error.message))
        case .failed: restart(.failed("the log cannot be opened: \(error)"))
        case .corrupt, .conflict:
            // This member may have acknowledged what is lost, so it must not vote as if it still had everything.
            putLogAside(error, remedy: "the log is corrupt. Remove this member from the cell, and add it again")
            restart(.failed("the log cannot be used"))
        }
    }

    /// Leaves the cell, whose other members have lost committed changes. Repeating their log would leave these changes in the store.
    func leaveConflict(_ error: LogError) {
        let remedy = """
            other members have lost changes that this one has stored. Copy its data directory if you need them, remove this \
            member from the cell, and add it again
            """
        putLogAside(error, remedy: remedy)
        stop { [self] in restart(.failed("the log cannot be used")) }
    }

    private func putLogAside(_ error: LogError, remedy: String) {
        setup.log.critical(
            "\(remedy): it will get all data from the others",
            metadata: ["damage": "\(error.message)", "member": "\(setup.own.name)"]
        )
        do { try ports.disk.putAside() } catch { setup.log.error("\(error)") }
    }

    private func form(_ decision: CellForming.Decision, _ cellLog: CellLog) {
        do {
            switch decision {
            case .begin(let members, let invited):
                try invitations.invite(invited)
                // All first members begin with the same entry, which nobody needs to read.
                try cellLog.reset(to: LogBase(index: 1, term: 1, members: members, membersIndex: 1))
                let names = members.map(\.name).joined(separator: ", ")
                setup.log.notice(
                    "the cell begins",
                    metadata: ["members": "\(names)", "invited": "\(invited.joined(separator: ", "))"]
                )
            case .join(let isKnown):
                setup.board.update { $0.obstacle = isKnown ? "waiting for data" : "waiting to be added" }
                sayHowToJoin(isKnown: isKnown)
            case .wait: return
            }
            try takePart(cellLog)
        } catch let error as LogError {
            failed(error)
        } catch {
            onEvent?(.failed("\(error)"))
        }
    }

    private func sayHowToJoin(isKnown: Bool) {
        if isKnown { return setup.log.notice("waiting for the data of the cell") }
        let name = setup.own.name
        setup.log.warning(
            """
            waiting to be added to the cell: this node is new, or it has lost its data. After `busbar join`, and while the cell \
            forms or is restored, it is added automatically. Otherwise remove a former member \(name) (busbar cell remove), then add \
            this node (busbar cell add)
            """
        )
        if setup.greeting.hasStore {
            setup.log.warning(
                "this node has data of its own, which the cell's data will replace",
                metadata: ["directory": "\(ports.disk.location)"]
            )
        }
    }
}
