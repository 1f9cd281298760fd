import Encryption
import Router
import ServiceKit

extension EventRouter {
    /// Adds archives and replays. Call it before the start.
    public func installArchiving(
        archives archiveSettings: ArchiveSettings = ArchiveSettings(),
        replays replaySettings: ReplaySettings = ReplaySettings()
    ) {
        context.hasArchive = { [catalog] in
            catalog.state.archive(ArchiveAddress(region: $0.region, account: $0.account, name: $0.name)) != nil
        }
        catalog.register(ArchiveRecord.self)
        catalog.register(DeletedArchiveRecord.self)
        attach(Archives(context, settings: archiveSettings))
        attach(Replays(self, settings: replaySettings))
        durableServices.add(ArchiveData(self))
        durableServices.add(ReplayData(self))
        register(ArchiveTarget.self, backend: archives)
    }
}
