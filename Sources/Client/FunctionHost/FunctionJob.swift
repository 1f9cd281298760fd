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
}
