import MemoryPorts
import SansIO

/// A world of machines with one virtual time. Its seed determines everything that happens.
///
/// The machines run real cores and drivers; their clocks, network, links and disks belong to the world. Everything that
/// happens is an entry in one queue, processed in the order of time, so nothing depends on threads or on the real
/// clock. A simulated second lasts as long as its events take.
public final class World {
    /// The seed that determines the world.
    public let seed: UInt64
    /// The machines in the order in which they were added.
    public private(set) var machines: [Machine] = []
    /// The network between the machines.
    public private(set) lazy var network = Network(world: self)
    /// The number of events so far.
    public private(set) var eventCount: UInt64 = 0
    /// Microseconds since the start.
    public private(set) var time: Int64 = 0

    private var queue = TimedQueue<WorldEvent>()
    private var trace = TraceHash()

    /// Creates a world without machines.
    public init(seed: UInt64) {
        self.seed = seed
    }

    /// The wall-clock time at the start of the world, on a machine with a correct clock: 15 January 2026, 12:34:56 UTC.
    public static let epoch = Timestamp(milliseconds: 1_768_480_496_000)

    /// The time since the start.
    public var elapsed: Duration { .microseconds(time) }

    /// The true wall-clock time.
    public var now: Timestamp { Timestamp(milliseconds: Self.epoch.milliseconds + time / 1000) }

    /// A number that depends on everything that has happened; equal in every run with the same seed.
    public var unseed: UInt64 { trace.value }

    /// Random numbers for one purpose, independent of those for other purposes.
    public func generator(for purpose: String) -> SeededGenerator {
        var hash = TraceHash()
        hash.fold(seed)
        hash.fold(Array(purpose.utf8))
        return SeededGenerator(seed: hash.value)
    }

    /// Adds a machine that is down until it is started.
    ///
    /// - Parameters:
    ///   - name: its name in reports.
    ///   - endpoint: its address for datagrams and links; no other machine may have it.
    ///   - certificate: its certificate.
    /// - Returns: the machine.
    public func addMachine(name: String, endpoint: NodeEndpoint, certificate: SimulatedCertificate) -> Machine {
        let machine = Machine(
            world: self,
            index: machines.count,
            name: name,
            endpoint: endpoint,
            certificate: certificate
        )
        machines.append(machine)
        network.joined(machine)
        return machine
    }

    /// Runs `action` after `delay`, regardless of the state of any machine. Used by faults, workloads and checks.
    @discardableResult
    public func after(_ delay: Duration, _ action: @escaping () -> Void) -> TimerToken {
        queue.add(.action(action), at: time + max(0, delay.microseconds))
    }

    /// Cancels an action of ``after(_:_:)`` or a timer of a machine.
    @discardableResult
    public func cancel(_ token: TimerToken) -> Bool {
        queue.cancel(token)
    }

    /// Adds a number to the unseed that is not an event of the world, for example a count of a workload.
    public func note(_ number: UInt64) {
        trace.fold(number)
    }

    /// Simulates the given time.
    public func run(for duration: Duration) {
        let end = time + duration.microseconds
        while let next = queue.take(until: end) {
            time = next.time
            eventCount += 1
            happen(next.event, next.token)
        }
        time = end
    }

    /// Removes all pending events and releases the processes of the machines. Processes hold their machine as their
    /// clock, and pending events hold the world.
    public func end() {
        queue.removeAll()
        for machine in machines { machine.dispose() }
    }

    deinit {
        for machine in machines { machine.dispose() }
    }

    @discardableResult
    func schedule(_ event: WorldEvent, after microseconds: Int64) -> TimerToken {
        queue.add(event, at: time + microseconds)
    }

    private func happen(_ event: WorldEvent, _ token: TimerToken) {
        trace.fold(UInt64(bitPattern: time))
        switch event {
        case .action(let action):
            trace.fold(1)
            action()
        case .timer(let machine, let life, let action):
            trace.fold(UInt64(machine) << 8 | 2)
            machines[machine].arrived(.timer(token, action), life: life)
        case .datagram(let machine, let bytes, let source):
            trace.fold(UInt64(machine) << 8 | 3)
            trace.fold(bytes)
            machines[machine].arrived(.datagram(bytes, source), life: nil)
        case .wake(let machine):
            trace.fold(UInt64(machine) << 8 | 4)
            machines[machine].woke()
        }
    }
}

/// One entry in the queue of the world. Machines are identified by their index.
enum WorldEvent {
    /// An action that belongs to no machine.
    case action(() -> Void)
    /// An action on a machine, unless its process has crashed since.
    case timer(machine: Int, life: Int, () -> Void)
    /// A datagram that reaches a machine, whichever process runs there now.
    case datagram(machine: Int, [UInt8], source: NodeEndpoint)
    /// The processor of a machine is free for the work in its inbox.
    case wake(machine: Int)
}
