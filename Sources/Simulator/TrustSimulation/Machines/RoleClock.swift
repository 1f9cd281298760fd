import MemoryPorts
import SansIO
import Simulation

/// The clock of a part of a process, such as its leadership. Its timers never run once it has ended.
///
/// `@unchecked Sendable`: a world has one thread.
final class RoleClock: @unchecked Sendable, SidePort, ClockPort {
    let machine: Machine
    private let life: Int
    private var hasEnded: Bool = false
    private(set) lazy var turns: ShardTurns = ShardTurns(clock: self, stopwatch: VirtualStopwatch().read, glance: { 0 })

    init(_ machine: Machine) {
        self.machine = machine
        life = machine.life
    }

    var isActive: Bool { !hasEnded && machine.life == life }
    var now: Timestamp { machine.now }
    var uptime: Uptime { machine.uptime }

    func startTimer(after delay: Duration, _ action: @escaping () -> Void) -> TimerToken {
        guard isActive else { return TimerToken(number: .max) }
        return machine.startTimer(after: delay) { [self] in if !hasEnded { action() } }
    }

    func stopTimer(_ token: TimerToken) { if token.number != .max { machine.stopTimer(token) } }

    func after(_ delay: Duration, _ action: @escaping () -> Void) { _ = startTimer(after: delay, action) }

    /// The work runs at once, and its result arrives up to 2 ms later. So a crash can come in between.
    func run<Value: Sendable>(_ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void) {
        guard isActive else { return }
        let value: Value = work()
        after(.microseconds(machine.generator.next() % 2_000)) { then(value) }
    }

    func end() {
        hasEnded = true
        turns.removeAll()
    }
}
