import Backups
import EventModel
import SansIO
import Simulation

/// A machine on which the operator runs `busbar recover`, with its terminal. All decisions are the product's.
final class RecoveryBench {
    /// Where the backup of a cell is, and what a node must have that is recovered from it.
    struct Entry {
        let place: RecoverySource.Place
        let expected: Ledger.Contents?

        var readOnly: Entry {
            guard case .bucket(let bucket) = place else { return self }
            return Entry(place: .bucket(ReadOnlyBucket(bucket)), expected: expected)
        }
    }

    /// The cell of the kit.
    let first: String
    /// By name.
    private(set) var cells: [String: RecoveringCell] = [:]
    /// By cell. The network has one process for each address, so each cell of the machine has a host of its own.
    var hosts: [String: Host]
    /// The cells whose rehearsals have passed.
    private(set) var passed: [String] = []

    private unowned let user: Operator
    private let host: Host
    private let kit: Kit
    private let entries: [String: Entry]
    /// Of a cell whose failure the command has only printed.
    private var breach: Breach?
    private var pauses: Int = 0

    /// `entries` are by cell.
    init(on host: Host, kit: Kit, entries: [String: Entry], by user: Operator) {
        first = kit.files.identity.cell
        self.host = host
        hosts = [first: host]
        self.kit = kit
        self.entries = entries
        self.user = user
    }

    private var installation: Installation { user.installation }

    func host(of cell: String) -> Host {
        let own: Host = hosts[cell] ?? installation.addHost()
        hosts[cell] = own
        return own
    }

    func recovered(_ cell: String) throws -> RecoveringCell {
        guard let done: RecoveringCell = cells[cell], let progress = done.progress, progress.recovery.next == nil else {
            throw Breach(.recovery, "the recovery has left out \(cell)")
        }
        return done
    }

    /// The machine reaches nobody, and only reads the buckets.
    func rehearse(choosing choices: [CellChoice], until: Timestamp?) throws -> RecoveryPlan {
        installation.world.network.part([host.machine], installation.world.machines.filter { $0 !== host.machine })
        let selection: GroupSelection<RecoverySource> = try GroupSelection(self, choosing: choices)
        let options: RecoveryOptions = options(.rehearsal, until: until)
        do { return try GroupRehearsal(of: selection, on: self, options: options, console: self).run() } catch {
            throw breach ?? error
        }
    }

    /// Runs the command once. `reviewed` gets its plan, also if it fails.
    func recover(choosing choices: [CellChoice], options: RecoveryOptions, reviewed: (RecoveryPlan) -> Void) throws {
        let selection: GroupSelection<RecoverySource> = try GroupSelection(self, choosing: choices)
        let recovery: GroupRecovery<RecoveryBench> =
            GroupRecovery(of: selection, on: self, options: options, console: self)
        defer { recovery.plan.map(reviewed) }
        do { try recovery.run() } catch { throw breach ?? error }
    }

    func options(_ purpose: Recovery.Purpose, until: Timestamp?) -> RecoveryOptions {
        var options: RecoveryOptions = RecoveryOptions(purpose)
        options.address = host.address
        options.until = until.map { CivilTime($0).iso8601Milliseconds }
        return options
    }
}

extension RecoveryBench: BackupFinder {
    var namedCell: String? { nil }

    func place(of cell: String) -> String { "the backup of \(cell)" }

    func open(_ cell: String, at place: String) throws -> RecoverySource {
        guard let entry: Entry = entries[cell] else { throw JoinFailure("there is no backup") }
        var source: RecoverySource = try RecoverySource(entry.place, kit: kit, in: installation)
        source.expected = entry.expected
        return source
    }

    func hasBackup(of cell: String, beside first: RecoverySource) -> Bool { entries[cell] != nil }
}

extension RecoveryBench: RecoveryHost {
    func machine(for source: RecoverySource) -> any RecoveryMachine {
        let cell: RecoveringCell = cells[source.cell] ?? RecoveringCell(source, on: host(of: source.cell), by: user)
        cell.source = source
        cells[source.cell] = cell
        return cell
    }

    func listenersOfFirstCell() -> CellListeners? {
        guard let own: RecoveringCell = cells[first], own.progress != nil else { return nil }
        return CellListeners(
            enrollment: NodeEndpoint(host: own.host.address, port: HostNetwork.enrollmentPort),
            peers: own.host.machine.endpoint
        )
    }

    func nodes() -> [any GroupNode] {
        cells.sorted { $0.key < $1.key }.map { RecoveredNode(place: $0.value, user: user) }
    }
}

extension RecoveryBench: RehearsalHost {
    /// The simulated operator knows the group, and expects a pass only for its present cells.
    var hasCheckedRemovals: Bool { true }

    func makeRehearsal(of source: RecoverySource) -> any RehearsalMachine {
        let cell: RecoveringCell = RecoveringCell(source, on: host, by: user)
        cells[source.cell] = cell
        return cell
    }

    /// The machine is no member.
    func presentBackup(of source: RecoverySource) -> PresentBackup? { nil }

    func recordRehearsal(of source: RecoverySource) { passed.append(source.cell) }
}

extension RecoveryBench: RecoveryConsole {
    var now: Timestamp { host.machine.now }
    var uptime: Duration { installation.world.elapsed }

    func nextRandom() -> UInt64 { user.generator.next() }

    func pause(for duration: Duration) throws {
        if cells.values.contains(where: \.isAwaitingStop) {
            pauses += 1
            // An idle leader looks at its bucket once a minute.
            if pauses % 12 == 3 { installation.leap(by: .seconds(50)) }
        }
        installation.run(for: duration)
        if user.mishaps.isInterrupted { throw JoinFailure("it is interrupted") }
    }

    func say(_ line: String) { installation.say("  " + line) }

    func note(_ line: String) { say(line) }

    func report(_ error: any Error, of cell: String) {
        breach = breach ?? error as? Breach
        say("cell \(cell) fails: \(error)")
    }

    /// The operator gives `--yes`.
    func review(_ plan: ChangePlan, question: String) { plan.lines.forEach(say) }
}
