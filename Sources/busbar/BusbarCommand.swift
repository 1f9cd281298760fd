import ArgumentParser
import NodeSettings
import NodeSupport

@main
struct BusbarCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "busbar",
        abstract: "A distributed, cross-account event router that speaks AWS EventBridge's API.",
        version: Release.version,
        subcommands: [
            InitCommand.self, ServeCommand.self, DevCommand.self, EnvCommand.self,
            ConfigCommand.self, PatternCommand.self, PolicyCommand.self,
            CellCommand.self, ClusterCommand.self, MapCommand.self, ExplainCommand.self, AccountCommand.self,
            PrincipalCommand.self,
            KeyCommand.self, IAMCommand.self,
            VersionCommand.self, SimulateCommand.self, BenchCommand.self, BackupCommand.self, RestoreCommand.self,
            RecoverCommand.self, PromoteCommand.self, ExportCommand.self, StoreCommand.self, EncryptionCommand.self,
            RotateCommand.self,
            DrainCommand.self, DoctorCommand.self, KitCommand.self, JoinCommand.self, EdgeCommand.self,
            FleetCommand.self,
            TenantCommand.self, FunctionCommand.self, ScheduleCommand.self, SourceCommand.self, DestinationCommand.self,
            ReplayCommand.self, ArchiveCommand.self, DeadLetterCommand.self, TailCommand.self, TopCommand.self,
            MetricsCommand.self,
        ]
    )

    static func main() async {
        EarlySignals.remember()
        StandardStreams.secure()
        await runEscapingErrors()
    }
}
