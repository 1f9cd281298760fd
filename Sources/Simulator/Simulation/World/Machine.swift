import MemoryPorts
import SansIO

/// The process on a machine: the product's own cores and drivers with the ports of the machine, created at every start.
public protocol SimulatedNode: AnyObject {
    /// Starts its work. Called once, on the shard of the machine.
    func start()

    /// Leaves in an orderly way; the machine is stopped a while later.
    func leave()

    /// Called when the machine's certificate, or its knowledge about authorities and revocations, has changed.
    func certificatesChanged()
}

extension SimulatedNode {
    /// A node without certificates has nothing to do.
    public func certificatesChanged() {}
}

/// A simulated computer with a clock, a processor, a disk, an address and a certificate. It runs one node process.
///
/// It is the ``ClockPort`` of the process's only shard. A crash ends the process: its timers and completions never run,
/// and unsynchronised bytes on its disk are lost. A pause (SIGSTOP, an overloaded virtual machine) only delays the
/// process: timers and messages wait, and datagrams beyond the buffer of the socket are lost.
public final class Machine: ClockPort {
    /// Its index in ``World/machines``.
    public let index: Int
    /// Its name in reports.
    public let name: String
    /// Its address for datagrams and links.
    public private(set) var endpoint: NodeEndpoint
    /// Its current certificate.
    public var certificate: SimulatedCertificate
    /// Serial numbers of the certificates that it knows as revoked.
    public var revokedSerials: Set<UInt64> = []
    /// Authorities whose certificates it accepts.
    public var trustedAuthorities: Set<UInt64> = [1]
    /// True if its address is in the configuration of other machines, so that it never moves.
    public var hasFixedAddress = false
    /// Creates the process at each start.
    public var boot: ((Machine) -> any SimulatedNode)?
    /// The process; nil while the machine is down.
    public private(set) var node: (any SimulatedNode)?
    /// True while there is a process, running or paused.
    public private(set) var isUp = false
    /// Incremented by each start and each crash, to recognise what belongs to an earlier process.
    public private(set) var life = 0
    /// When the current process was started, or the last one ended.
    public private(set) var changedAt: Duration = .zero

    /// Answers the requests of peers; the process sets it when it starts.
    public var requestHandler: (any HTTPRequestHandler)?
    /// Accepts channels; the process sets it when it starts.
    public var channelAcceptor: (any PeerChannelAcceptor)?

    /// The datagram port of the process.
    public private(set) lazy var datagrams = SimulatedDatagrams(machine: self)
    /// The links of the process to other nodes.
    public private(set) lazy var links = SimulatedLinks(machine: self)
    /// The disk of the machine, which survives the process.
    public private(set) lazy var store = MemoryStore { [unowned self] action in diskFinished(action) }
    /// The turns that accounts take in the process.
    public private(set) lazy var turns: ShardTurns = ShardTurns(
        clock: self,
        stopwatch: VirtualStopwatch().read,
        glance: { 0 }
    )
    /// The random numbers of the process; the next process continues with them.
    public var generator: SeededGenerator

    /// How far the clock is ahead of the true time.
    public var clockOffset: Duration = .zero {
        didSet {
            let gain: Duration = max(.zero, clockOffset - oldValue)
            clockGain += gain
            if gain < .seconds(1) { steadyClockGain += gain }
        }
    }
    /// The sum of the steps by which the clock was set forward.
    public private(set) var clockGain: Duration = .zero
    /// The part of ``clockGain`` that a steady clock follows, because it takes the steps for corrections.
    private(set) var steadyClockGain: Duration = .zero
    /// How much faster than the true time the clock runs, in millionths.
    public var clockDrift = 0.0 {
        didSet { rebaseClock(previousDrift: oldValue) }
    }
    /// The processor time of each turn. With zero, the processor is never busy.
    public var turnCost: Duration = .zero
    /// True while the process accepts connections and requests of peers but answers none; pings are still answered.
    /// Messages on channels wait and are processed afterwards.
    public var isMute = false {
        didSet {
            guard !isMute else { return }
            let actions = onAnswering
            onAnswering = []
            for action in actions { later(1, action) }
        }
    }
    private var onAnswering: [() -> Void] = []
    /// The maximum number of datagrams that wait while the process does not receive them. The default buffer of a
    /// socket, 208 KB, holds about as many.
    public var inboxLimit = 256

    unowned let world: World
    private var pauses = 0
    private var powerFailures: UInt64 = 0
    private var inbox = MachineInbox()
    private var busyUntil: Int64 = 0
    private var wakes = false
    private var diskBusyUntil: Int64 = 0
    private var driftBase: (time: Int64, shift: Double) = (0, 0)

    init(world: World, index: Int, name: String, endpoint: NodeEndpoint, certificate: SimulatedCertificate) {
        self.world = world
        self.index = index
        self.name = name
        self.endpoint = endpoint
        self.certificate = certificate
        generator = world.generator(for: "machine \(index)")
    }

    /// The wall-clock time according to the clock of this machine.
    public var now: Timestamp {
        let microseconds = ownTime + clockOffset.microseconds
        return Timestamp(milliseconds: World.epoch.milliseconds + microseconds / 1000)
    }

    /// The time since the world began, according to this machine. A crash does not start the machine anew.
    public var uptime: Uptime { Uptime(boot: UInt64(index) + powerFailures << 32, milliseconds: ownTime / 1000) }

    /// The time of the world with the drift of the clock, in microseconds.
    private var ownTime: Int64 {
        world.time + Int64(Double(world.time - driftBase.time) * clockDrift / 1_000_000 + driftBase.shift)
    }

    private func rebaseClock(previousDrift: Double) {
        driftBase.shift += Double(world.time - driftBase.time) * previousDrift / 1_000_000
        driftBase.time = world.time
    }

    /// Runs `action` after `delay` by the clock of this machine, unless the process has crashed by then.
    public func startTimer(after delay: Duration, _ action: @escaping () -> Void) -> TimerToken {
        var microseconds = max(1, delay.microseconds)
        if clockDrift != 0 { microseconds = max(1, Int64(Double(microseconds) / (1 + clockDrift / 1_000_000))) }
        return world.schedule(.timer(machine: index, life: life, action), after: microseconds)
    }

    /// Cancels a timer.
    public func stopTimer(_ token: TimerToken) {
        if world.cancel(token) { return }
        inbox.cancel(token)
    }

    /// Whether the process can work now.
    public var isRunning: Bool { isUp && pauses == 0 }

    /// Starts a process; ignored while there is one.
    public func start() {
        guard !isUp, let boot else { return }
        isUp = true
        life += 1
        changedAt = world.elapsed
        let node = boot(self)
        self.node = node
        node.start()
    }

    /// Ends the process at once. Unsynchronised bytes on the disk are lost.
    public func crash() {
        guard isUp else { return }
        isUp = false
        life += 1
        changedAt = world.elapsed
        node = nil
        requestHandler = nil
        channelAcceptor = nil
        datagrams.onReceive = nil
        inbox = MachineInbox()
        onAnswering = []
        busyUntil = 0
        turns.removeAll()
        store.crash()
        world.network.ended(self)
    }

    /// Crashes the whole machine. For the next process, only the wall clock tells how much time has passed.
    public func cutPower() {
        crash()
        powerFailures += 1
    }

    /// Puts a new machine in the place of this one. Its disk has a backup, or is empty.
    public func replace(with backup: MemoryStore.Image? = nil) {
        cutPower()
        store = MemoryStore(backup) { [unowned self] action in diskFinished(action) }
    }

    /// Releases the process, and what would start another one. Nothing may run here afterwards, because the world may
    /// be gone.
    func dispose() {
        isUp = false
        node = nil
        boot = nil
        requestHandler = nil
        channelAcceptor = nil
        datagrams.onReceive = nil
        inbox = MachineInbox()
        turns.removeAll()
        links.dispose()
    }

    /// Ends the process after its disk has written everything, as an orderly stop does.
    public func stop() {
        store.synchronise()
        crash()
    }

    /// Suspends the process until ``resume()``. Pauses are counted.
    public func pause() {
        pauses += 1
    }

    /// Ends one pause.
    public func resume() {
        pauses = max(0, pauses - 1)
        if pauses == 0 { wakeLater() }
    }

    /// Gives the machine another address. Messages to the old one are lost.
    public func move(to endpoint: NodeEndpoint) {
        world.network.moved(self, from: self.endpoint, to: endpoint)
        self.endpoint = endpoint
    }

    /// Runs `action` on the shard of the process after `microseconds` of true time, if the process with that `life` (by
    /// default the current one) still runs.
    func later(_ microseconds: Int64, life: Int? = nil, _ action: @escaping () -> Void) {
        world.schedule(.timer(machine: index, life: life ?? self.life, action), after: microseconds)
    }

    /// Runs `action` on the shard when the process answers again; never if it has crashed by then.
    func onceItAnswers(_ action: @escaping () -> Void) {
        onAnswering.append(action)
    }

    /// A disk completes its operations in order, each 50 to 500 microseconds after the previous one.
    private func diskFinished(_ action: @escaping () -> Void) {
        let cost = Int64(50 + generator.below(450))
        diskBusyUntil = max(world.time, diskBusyUntil) + cost
        later(diskBusyUntil - world.time, action)
    }
}

extension Machine {
    /// Processes work at once if the processor is free, and otherwise adds it to the inbox.
    func arrived(_ work: MachineWork, life: Int?) {
        guard isUp, life == nil || life == self.life else { return }
        if pauses == 0, inbox.isEmpty, busyUntil <= world.time {
            perform(work)
            return
        }
        guard inbox.add(work, datagramLimit: inboxLimit) else {
            world.network.statistics.overflowed += 1
            return
        }
        wakeLater()
    }

    /// Processes the waiting work. If a turn costs processor time, it processes one item at a time.
    func woke() {
        wakes = false
        let life = life
        while isRunning, life == self.life, busyUntil <= world.time, let work = inbox.next() { perform(work) }
        wakeLater()
    }

    private func perform(_ work: MachineWork) {
        if turnCost > .zero { busyUntil = world.time + turnCost.microseconds }
        switch work {
        case .timer(_, let action): action()
        case .datagram(let bytes, let source): datagrams.onReceive?(bytes, source)
        }
    }

    private func wakeLater() {
        guard !wakes, isRunning, !inbox.isEmpty else { return }
        wakes = true
        world.schedule(.wake(machine: index), after: max(0, busyUntil - world.time))
    }
}
