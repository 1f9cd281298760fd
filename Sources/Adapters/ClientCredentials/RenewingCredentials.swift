import ClientSettings
import Dispatch
import SansIO
import Synchronization

/// The access key of a command that runs for long. A key that expires is renewed when half of its time has passed, and is used
/// until it expires if that fails.
package final class RenewingCredentials: Sendable {
    private struct State {
        var transport: STSTransport
        var fetched: FetchedKey?
        var failure: CredentialFailure?
        var attemptedAt: Timestamp = .zero
        var dueAt: Timestamp = .zero
    }

    private let settings: AWSSettings
    private let now: @Sendable () -> Timestamp
    private let warn: @Sendable (String) -> Void
    private let state: Mutex<State>
    /// The time between attempts after a failure or a refusal.
    private static let pause: Duration = .seconds(3)

    /// Creates the credentials without fetching them. `warn` is told when renewals begin to fail.
    package init(
        _ settings: AWSSettings,
        now: @escaping @Sendable () -> Timestamp,
        warn: @escaping @Sendable (String) -> Void,
        transport: @escaping STSTransport
    ) {
        self.settings = settings
        self.now = now
        self.warn = warn
        state = Mutex(State(transport: transport))
    }

    /// The key to sign with, or why there is none. It never blocks.
    package var current: Result<ClientKey, CredentialFailure> {
        let (fetched, failure) = state.withLock { ($0.fetched, $0.failure) }
        if let fetched, now() < fetched.expiresAt ?? .distantFuture { return .success(fetched.key) }
        return .failure(failure ?? CredentialFailure("the credentials have expired"))
    }

    /// Whether the source may supply another key.
    package var isRenewable: Bool { if case .key = settings.source { false } else { true } }

    /// Fetches a key if it is time to. It blocks, and only one thread may call it at a time.
    package func renewIfDue() {
        let (dueAt, transport, wasWorking) = state.withLock {
            ($0.dueAt, $0.transport, $0.fetched != nil && $0.failure == nil)
        }
        guard now() >= dueAt else { return }
        do throws(CredentialFailure) {
            let fetched = try CredentialFetch(settings: settings, transport: transport, now: now).key(
                from: settings.source
            )
            let time = now()
            let due = fetched.expiresAt.map { time + max(.seconds(1), ($0 - time) / 2) } ?? .distantFuture
            state.withLock { $0 = State(transport: $0.transport, fetched: fetched, attemptedAt: time, dueAt: due) }
        } catch {
            let time = now()
            state.withLock { ($0.failure, $0.attemptedAt, $0.dueAt) = (error, time, time + Self.pause) }
            if wasWorking { warn("the credentials cannot be renewed: \(error)") }
        }
    }

    /// Renews on another thread for as long as this object exists. It polls the wall clock, because timers stop while a machine
    /// is suspended.
    package func renewInBackground() {
        guard isRenewable else { return }
        DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(1)) { [weak self] in
            self?.renewIfDue()
            self?.renewInBackground()
        }
    }

    /// Brings the renewal forward, because the node refuses the key: the session may have been revoked, or its role replaced.
    package func noteRefusal() { state.withLock { $0.dueAt = min($0.dueAt, $0.attemptedAt + Self.pause) } }

    /// Sends later requests to STS another way.
    package func use(_ transport: @escaping STSTransport) { state.withLock { $0.transport = transport } }
}
