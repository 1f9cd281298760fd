import ArgumentParser
import NodeSettings
import NodeSupport

@main
struct BusbarCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "busbar",
        abstract: "A distributed, cross-account event router that speaks AWS EventBridge's API.",
        discussion: """
            To begin, run `busbar dev`, and in another terminal `eval "$(busbar env)"`. Tenants use an access key, found as \
            the aws command finds it. Operators use the admin address of a node, or its files.
            """,
        version: Release.version,
        groupedSubcommands: [
            CommandGroup(
                name: "Getting started",
                subcommands: [DevCommand.self, EnvCommand.self, TailCommand.self, ExplainCommand.self, MapCommand.self]
            ),
            CommandGroup(
                name: "Tenant: resource",
                subcommands: [
                    BusCommand.self, SubscriptionCommand.self, SourceCommand.self, DestinationCommand.self,
                    FunctionCommand.self, StackCommand.self,
                ]
            ),
            CommandGroup(
                name: "Tenant: history",
                subcommands: [EventsCommand.self, DeadLetterCommand.self, ArchiveCommand.self, ReplayCommand.self]
            ),
            CommandGroup(
                name: "Tenant: offline",
                subcommands: [PatternCommand.self, ExpressionCommand.self, ScheduleCommand.self]
            ),
            CommandGroup(
                name: "Operator: installation",
                subcommands: [
                    InitCommand.self, JoinCommand.self, ServeCommand.self, ConfigCommand.self, CellCommand.self,
                    ClusterCommand.self, DrainCommand.self, EdgeCommand.self, FleetCommand.self, VersionCommand.self,
                ]
            ),
            CommandGroup(
                name: "Operator: access",
                subcommands: [
                    TenantCommand.self, AccountCommand.self, PrincipalCommand.self, KeyCommand.self, IAMCommand.self,
                    PolicyCommand.self, GuardrailCommand.self, NetworkCommand.self, RotateCommand.self,
                    EncryptionCommand.self,
                ]
            ),
            CommandGroup(
                name: "Operator: diagnostic",
                subcommands: [
                    DoctorCommand.self, TopCommand.self, MetricsCommand.self, OpenAPICommand.self, SimulateCommand.self,
                    BenchCommand.self,
                ]
            ),
            CommandGroup(
                name: "Operator: backup and recovery",
                subcommands: [
                    BackupCommand.self, KitCommand.self, RecoverCommand.self, RestoreCommand.self, PromoteCommand.self,
                    ExportCommand.self, StoreCommand.self,
                ]
            ),
        ]
    )

    static func main() async {
        EarlySignals.remember()
        StandardStreams.secure()
        await runEscapingErrors()
    }
}
