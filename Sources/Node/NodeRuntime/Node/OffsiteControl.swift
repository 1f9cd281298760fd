import AccountMigration
import AdminAPI
import Assembly
import Enrollment
import Logging
import NIOCore
import NodeSettings
import NodeSupport
import Offsite
import Router
import SansIO

/// Starts, replaces and ends the uploader of an open store when the settings change. Belongs to the shard.
final class OffsiteControl {
    typealias Start = @Sendable (OffsiteSettings) async throws -> Void

    /// The settings in force; nil while the backup is off.
    private(set) var settings: OffsiteSettings?
    /// Those of the uploader, which has no use for standby addresses.
    private var running: OffsiteSettings?
    private var isBusy: Bool = false
    private unowned let core: NodeCore
    private let start: Start
    private let log: Logger

    /// A move waits for the backup at most this often, because its account is frozen meanwhile.
    private static let movePolls: Int = 100
    private static let pollPause: Duration = .milliseconds(50)
    private static let mostLag: Duration = .seconds(10)

    /// `started` are the settings with which the uploader runs already.
    init(_ core: NodeCore, started: OffsiteSettings?, log: Logger, start: @escaping Start) {
        self.core = core
        self.start = start
        self.log = log
        settings = started
        running = Self.ofUploader(started)
        ConsoleFront.show(offsite: started != nil)
        core.parts.moves.hasOffsiteBackup = { [weak self] in self?.settings != nil }
        core.parts.moves.awaitBackup = { [weak self] completion in
            guard let self else { return completion() }
            awaitUpload(of: .system, polls: Self.movePolls, completion: completion)
        }
    }

    /// Completes when the bucket has the changes up to a time. A bucket that fails or is far behind delays nothing.
    private func awaitUpload(of time: Timestamp, polls: Int, completion: @escaping () -> Void) {
        guard let uploader: Uploader = core.uploader?.uploader, let settings else { return completion() }
        let status: UploadStatus = uploader.status
        guard status.currentAt <= time else { return completion() }
        guard polls > 0, status.failures[.changes] == nil, status.lag(at: time) <= settings.interval + Self.mostLag
        else {
            log.warning("an account moves on, although the offsite backup lacks the last step of the move")
            return completion()
        }
        uploader.hurry()
        _ = core.router.clock.schedule(after: Self.pollPause, for: .node) { [weak self] in
            self?.awaitUpload(of: time, polls: polls - 1, completion: completion)
        }
    }

    private static func ofUploader(_ settings: OffsiteSettings?) -> OffsiteSettings? {
        var settings: OffsiteSettings? = settings
        settings?.standby = []
        return settings
    }

    func use(_ next: OffsiteSettings?) {
        guard next != settings else { return }
        settings = next
        ConsoleFront.show(offsite: next != nil)
        core.fleet?.facts.standby = next?.standby
        converge()
    }

    private func converge() {
        guard !isBusy, core.admin.isReady, running != Self.ofUploader(settings) else { return }
        isBusy = true
        guard let wanted = settings, running == nil else {
            log.notice("the offsite backup ends", metadata: ["url": "\(running?.bucket.url.description ?? "")"])
            return core.endOffsite { [weak self] in self?.proceed(with: nil) }
        }
        log.notice("the offsite backup begins", metadata: ["url": "\(wanted.bucket.url)"])
        core.side.eventLoop.makeFutureWithTask { [start] in try await start(wanted) }.assumeIsolated()
            .whenComplete { [weak self] result in
                guard let self else { return }
                guard case .failure(let error) = result else { return self.proceed(with: wanted) }
                log.error("the offsite backup cannot begin yet", metadata: ["reason": "\(error)"])
                _ = core.router.clock.schedule(after: .seconds(5), for: .node) { [weak self] in self?.proceed(with: nil)
                }
            }
    }

    private func proceed(with started: OffsiteSettings?) {
        running = Self.ofUploader(started)
        isBusy = false
        converge()
    }
}

extension NodeCore {
    /// The offsite backup that is in force; nil while it is off.
    package var offsite: OffsiteSettings? { offsiteControl?.settings }
}
