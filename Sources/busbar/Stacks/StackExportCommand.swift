import ArgumentParser
import IAM
import NodeSettings
import SansIO
import StackClient
import StackExport
import StackResources

struct StackExportCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "export",
        abstract: "Write the buses, rules, schedules, pipes, queues and roles of an account as a template.",
        discussion:
            "It only reads, and lists what cannot move. The exit status is 2 if a refused call has left the template "
            + "incomplete. See docs/reference/stack-export.md."
    )

    @Argument(help: "The template to write, or - for standard output.")
    var file: String
    @Flag(help: "Read from AWS, instead of an endpoint.")
    var aws: Bool = false
    @Option(help: "Export only this bus, and what its events reach. Repeat it for several.")
    var bus: [String] = []
    @Option(help: "Export only the resources of this name, and what they need. * stands for any text.")
    var name: [String] = []
    @Option(help: ArgumentHelp("Leave out the resources of this name. * stands for any text.", valueName: "name"))
    var except: [String] = []
    @Flag(help: "Overwrite existing files.")
    var force: Bool = false
    @OptionGroup var client: ClientOptions

    func run() throws {
        let files: ExportFiles = try ExportFiles(path: file, overwrites: force, isJSON: client.json)
        let site: ResourceSite = try client.tenant.connect(
            authority: client.ca,
            toAWS: aws,
            patience: .seconds(60),
            resendsReads: true
        ).site()
        var request: ExportRequest = ExportRequest(
            origin: aws
                ? .aws
                : ExportOrigin(
                    probing: try client.tenant.connect(authority: client.ca, patience: .zero, resendsReads: true).caller
                ),
            now: .system,
            managedPolicies: Set(ManagedPolicy.aws.keys.map { TextKey($0) })
        )
        request.buses = bus
        request.names = name
        request.exceptions = except
        let console: StandardConsole = StandardConsole()
        console.say("Reading the account \(site.account) in \(site.region).")
        let export: AccountExport
        do { export = try AccountExport(request, from: site) } catch {
            throw StackFailure("Nothing was written: \(error)")
        }
        try files.write(export, console: console)
        if !export.isComplete { throw ExitCode(2) }
    }
}
