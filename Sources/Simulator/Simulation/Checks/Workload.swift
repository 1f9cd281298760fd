import SansIO

/// Creates the machines of a world and the nodes on them, and gives them work.
public protocol Workload: WorkloadFaults {
    /// Adds machines to the world and starts their nodes; `count` of them, if the workload has a choice.
    func prepare(_ world: World, nodes count: Int)

    /// Starts or continues to create work. Faults may happen from now on.
    func begin()

    /// Stops creating work, so that everything under way can complete while there are no faults.
    func rest()
}

/// Checks what must be true in a world. It shares no code with the nodes that it checks.
///
/// It observes the nodes from outside, and keeps its own record of all requests and answers.
public protocol Checker: AnyObject {
    /// The name of the checker in reports.
    var name: String { get }

    /// Violations of rules that apply at any time, with or without faults. Called once a simulated second.
    func violations(at world: World) -> [String]

    /// Violations after there were no faults for the settling time of the run.
    func violationsOnceSettled(at world: World) -> [String]

    /// A number that depends on everything that the checker has seen; it becomes part of the run's unseed.
    var fingerprint: UInt64 { get }

    /// The counts of the checker, by name, for reports.
    var figures: [String: Int] { get }
}

extension Checker {
    /// Adds nothing to the numbers that the world records itself.
    public var fingerprint: UInt64 { 0 }

    /// No counts.
    public var figures: [String: Int] { [:] }

    /// By default, a checker examines only settled worlds.
    public func violations(at world: World) -> [String] { [] }
}

/// A workload and its checkers, for one world.
public struct Scenario {
    /// Creates the content of the world.
    public var workload: any Workload
    /// Check the world, in this order.
    public var checkers: [any Checker]

    /// Creates a scenario.
    public init(workload: any Workload, checkers: [any Checker]) {
        self.workload = workload
        self.checkers = checkers
    }
}

/// A violation of a rule.
public struct Violation: Equatable, Sendable, CustomStringConvertible {
    /// When it was found, since the start of the world.
    public var time: Duration
    /// The checker that found it.
    public var checker: String
    /// What is wrong.
    public var text: String

    /// Time, checker and text.
    public var description: String {
        let milliseconds = time.milliseconds
        let fraction = String(milliseconds % 1000 + 1000).dropFirst()
        return "at \(milliseconds / 1000).\(fraction) s, \(checker): \(text)"
    }
}

extension Violation {
    package init(at time: Duration, of checker: String, _ text: String) {
        self.init(time: time, checker: checker, text: text)
    }
}
