/// The stored state of a pipe (spec: pipes §2). A pipe that is to run is in a transition until its source has been checked.
package enum PipeState: String, CaseIterable {
    case running = "RUNNING"
    case stopped = "STOPPED"
    case creating = "CREATING"
    case updating = "UPDATING"
    case starting = "STARTING"
    case createFailed = "CREATE_FAILED"
    case updateFailed = "UPDATE_FAILED"
    case startFailed = "START_FAILED"

    package var desired: PipeState { self == .stopped ? .stopped : .running }

    /// The state after a transition that fails; nil if this is no transition.
    var failure: PipeState? {
        switch self {
        case .creating: .createFailed
        case .updating: .updateFailed
        case .starting: .startFailed
        default: nil
        }
    }

}
