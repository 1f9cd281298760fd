import AdminAPI
import ArgumentParser
import NodeSupport

struct InviteCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "invite",
        abstract: "Print a token with which one new machine joins the cell.",
        discussion: CommandScope.cell.help(
            """
            Run `busbar join TOKEN` on the new machine. The token works once, and only with a certificate for a node of this \
            cell. Keep it secret: the two together give access to the cell's keys and data.
            """
        )
    )

    @Argument(help: "The only node that may use the token; without it, any node of this cell.")
    var name: String?

    @Option(help: "Seconds until the token expires, at most 86400.")
    var ttl: Int = 900

    @OptionGroup var node: AdminOptions

    func validate() throws {
        guard (1...86_400).contains(ttl) else { throw ValidationError("--ttl takes 1 to 86400 seconds") }
    }

    func run() async throws {
        let response = try node.client().call(\.invite, .with { ($0.seconds, $0.node) = (ttl, name) })
        print(response.token)
        let (id, end) = (response.id, response.expires)
        StandardStreams.say("Invitation \(id) expires at \(end). On the new machine: sudo busbar join TOKEN --start")
    }
}
