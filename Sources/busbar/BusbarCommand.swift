import ArgumentParser
import NodeSettings
import NodeSupport

@main
struct BusbarCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "busbar",
        abstract: "A distributed, cross-account event router that speaks AWS EventBridge's API.",
        version: Release.version,
        groupedSubcommands: [
            CommandGroup(
                name: "Local development",
                subcommands: [
                    DevCommand.self, EnvCommand.self, PatternCommand.self, ExpressionCommand.self, ScheduleCommand.self,
                ]
            ),
            CommandGroup(
                name: "Installation",
                subcommands: [
                    InitCommand.self, JoinCommand.self, ServeCommand.self, ConfigCommand.self, CellCommand.self,
                    ClusterCommand.self, DrainCommand.self, OpenAPICommand.self, VersionCommand.self,
                ]
            ),
            CommandGroup(
                name: "Tenant and access",
                subcommands: [
                    TenantCommand.self, AccountCommand.self, PrincipalCommand.self, KeyCommand.self, IAMCommand.self,
                    PolicyCommand.self, GuardrailCommand.self, NetworkCommand.self,
                ]
            ),
            CommandGroup(
                name: "Event",
                subcommands: [
                    BusCommand.self, SourceCommand.self, DestinationCommand.self, FunctionCommand.self,
                    ArchiveCommand.self,
                    ReplayCommand.self, DeadLetterCommand.self, SubscriptionCommand.self, StackCommand.self,
                ]
            ),
            CommandGroup(
                name: "Edge",
                subcommands: [EdgeCommand.self, FleetCommand.self]
            ),
            CommandGroup(
                name: "Diagnostic",
                subcommands: [
                    DoctorCommand.self, ExplainCommand.self, TailCommand.self, TopCommand.self, MapCommand.self,
                    EventsCommand.self, MetricsCommand.self, SimulateCommand.self, BenchCommand.self,
                ]
            ),
            CommandGroup(
                name: "Security",
                subcommands: [RotateCommand.self, EncryptionCommand.self]
            ),
            CommandGroup(
                name: "Backup and recovery",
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
