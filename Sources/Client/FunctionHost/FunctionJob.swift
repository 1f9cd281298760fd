/// What the workers of one `busbar function run` have in common.
package struct FunctionJob: Sendable {
    package var name: String
    /// Empty to run the deployed code.
    package var command: [String]
    /// The variables of the program, without the address of its Runtime API.
    package var environment: [String: String]
    package var timeout: Duration
    /// How long the program may take until it asks for its first event.
    var initTimeout: Duration
    package var handler: String?
    /// Set for deployed code, and for a command that is isolated.
    package var workspace: Workspace?
    /// The services on the host's loopback that deployed code may use in its sandbox.
    package var allowedPorts: [LoopbackService] = []
    /// The system users whose processes may all use the Runtime API of a command.
    package var allowedUsers: [UInt32] = []
    /// Whether deployed code may run without a sandbox on a machine where it can use a node's admin API.
    package var allowsOpenAdmin: Bool = false
    /// Tells something to the person who runs the command.
    var say: @Sendable (String) -> Void

    package init(
        name: String,
        command: [String],
        environment: [String: String],
        timeout: Duration,
        initTimeout: Duration,
        handler: String? = nil,
        say: @escaping @Sendable (String) -> Void
    ) {
        self.name = name
        self.command = command
        self.environment = environment
        self.timeout = timeout
        self.initTimeout = initTimeout
        self.handler = handler
        self.say = say
    }

    /// Why deployed code must not run here, if the node says that its admin API is open to the processes of `machine`.
    /// Such an API is on loopback, which a sandbox does not reach.
    func refusal(ofOpenAdminOn machine: String?) -> String? {
        guard !allowsOpenAdmin, workspace?.sandbox == nil, machine?.lowercased() == Program.hostName.lowercased() else {
            return nil
        }
        return "the node on this machine has no admin.users, so the code could read the events of all accounts. "
            + "Add a user and reload the node, run the worker with a sandbox or on another machine, or pass --allow-open-admin"
    }
}
