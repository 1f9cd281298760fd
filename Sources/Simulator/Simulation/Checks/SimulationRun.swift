import SansIO

/// The options of a run.
public struct SimulationOptions: Equatable, Sendable {
    /// The seed that determines the whole run.
    public var seed: UInt64
    /// The number of nodes.
    public var nodes: Int
    /// The number of additional edges, in workloads where nodes gossip.
    public var edges = 0
    /// The simulated duration.
    public var duration: Duration
    /// The kinds of faults that may happen.
    public var faults: [FaultKind]
    /// How long no faults happen before the checkers examine the settled world.
    public var settling: Duration = .seconds(90)
    /// The longest time with faults between two settlings; the shortest is a tenth of it.
    public var storm: Duration = .seconds(1200)
    /// The mean time between the starts of two faults.
    public var faultInterval: Duration = .seconds(20)
    /// The longest duration of a fault.
    public var longestFault: Duration = .seconds(120)

    /// Creates options.
    public init(seed: UInt64, nodes: Int, duration: Duration, faults: [FaultKind] = FaultKind.allCases) {
        self.seed = seed
        self.nodes = nodes
        self.duration = duration
        self.faults = faults
    }
}

/// The result of a run.
public struct SimulationReport: Equatable, Sendable {
    /// The options of the run.
    public var options: SimulationOptions
    /// The simulated time; shorter than the requested duration if there were too many violations.
    public var elapsed: Duration = .zero
    /// The number of simulated events.
    public var events: UInt64 = 0
    /// Counts of datagrams.
    public var network = NetworkStatistics()
    /// How often each kind of fault has started.
    public var faults: [FaultKind: Int] = [:]
    /// How often the world has settled.
    public var settlings = 0
    /// The counts of the checkers, by name.
    public var figures: [String: Int] = [:]
    /// The violations, in the order in which they were found.
    public var violations: [Violation] = []
    /// A number that is the same for every run with these options.
    public var unseed: UInt64 = 0
}

/// Runs one world: periods with faults, each followed by a calm in which all nodes must recover.
public final class SimulationRun {
    /// A run ends early after this number of violations.
    public static let maximumViolations = 10

    private let options: SimulationOptions
    private let world: World
    private let scenario: Scenario
    private let injector: FaultInjector
    private var generator: SeededGenerator
    private var report: SimulationReport
    private let progress: (SimulationReport) -> Void

    /// Prepares a world.
    ///
    /// - Parameters:
    ///   - options: the options of the run.
    ///   - progress: called with the progress after each settling.
    ///   - scenario: creates the workload and its checkers.
    public init(
        _ options: SimulationOptions,
        progress: @escaping (SimulationReport) -> Void = { _ in },
        scenario: (World) -> Scenario
    ) {
        self.options = options
        self.progress = progress
        world = World(seed: options.seed)
        self.scenario = scenario(world)
        self.scenario.workload.prepare(world, nodes: options.nodes)
        injector = FaultInjector(world: world, kinds: options.faults)
        injector.workload = self.scenario.workload
        injector.meanInterval = options.faultInterval
        injector.maximumDuration = options.longestFault
        generator = world.generator(for: "run")
        report = SimulationReport(options: options)
    }

    /// Runs the world to its end.
    public func run() -> SimulationReport {
        defer { world.end() }
        settle()
        while world.elapsed < options.duration, !isBroken {
            let storm = options.storm.milliseconds
            let length = storm / 10 + Int64(generator.below(Int(storm * 9 / 10)))
            scenario.workload.begin()
            injector.begin()
            watch(for: min(.milliseconds(length), options.duration - world.elapsed))
            injector.healAll()
            scenario.workload.rest()
            settle()
        }
        return finished()
    }

    private var isBroken: Bool { report.violations.count >= Self.maximumViolations }

    private func watch(for duration: Duration) {
        let end = world.elapsed + duration
        while world.elapsed < end, !isBroken {
            world.run(for: min(.seconds(1), end - world.elapsed))
            for checker in scenario.checkers { found(checker.violations(at: world), by: checker) }
        }
    }

    private func settle() {
        watch(for: options.settling)
        guard !isBroken else { return }
        for checker in scenario.checkers { found(checker.violationsOnceSettled(at: world), by: checker) }
        report.settlings += 1
        progress(summed())
    }

    private func found(_ texts: [String], by checker: any Checker) {
        report.violations += texts.prefix(Self.maximumViolations).map {
            Violation(time: world.elapsed, checker: checker.name, text: $0)
        }
    }

    private func summed() -> SimulationReport {
        var report = report
        report.elapsed = world.elapsed
        report.events = world.eventCount
        report.network = world.network.statistics
        for (kind, count) in zip(injector.kinds, injector.counts) { report.faults[kind] = count }
        for checker in scenario.checkers { report.figures.merge(checker.figures) { $0 + $1 } }
        report.unseed = world.unseed
        return report
    }

    private func finished() -> SimulationReport {
        for checker in scenario.checkers { world.note(checker.fingerprint) }
        world.note(UInt64(report.violations.count))
        world.note(generator.next())
        return summed()
    }
}

extension SimulationReport {
    /// The report of a run that has not begun.
    package init(_ options: SimulationOptions) { self.init(options: options) }
}
