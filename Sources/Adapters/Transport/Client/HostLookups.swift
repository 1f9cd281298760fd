import Glibc
import NIOCore
import Synchronization

/// Looks up host names for all clients of the process, on threads that exist while there is work (``LookupPlan``).
final class HostLookups: Sendable {
    typealias Answer = Result<[SocketAddress], HostResolver.Failure>

    private struct State {
        var plan: LookupPlan
        var waiting: [LookupPlan.Name: [Waiter]] = [:]
    }

    private struct Waiter {
        let id: ObjectIdentifier
        let completion: @Sendable (Answer) -> Void
    }

    /// Something to do on a thread.
    private final class Work {
        let run: @Sendable () -> Void
        init(_ run: @escaping @Sendable () -> Void) { self.run = run }
    }

    static let shared = HostLookups()

    private let state: Mutex<State>
    private let lookUp: @Sendable (String) -> Answer

    /// Creates an instance with its own threads and answers.
    init(plan: LookupPlan = LookupPlan(), lookUp: @escaping @Sendable (String) -> Answer = HostLookups.ask) {
        state = Mutex(State(plan: plan))
        self.lookUp = lookUp
    }

    /// Completes with the addresses of a name, on any thread. Their port is 0.
    ///
    /// - Parameters:
    ///   - name: the name.
    ///   - owner: who asks, for ``cancel(_:for:)``.
    ///   - completion: runs once.
    func find(_ name: LookupPlan.Name, for owner: AnyObject, completion: @escaping @Sendable (Answer) -> Void) {
        let waiter = Waiter(id: ObjectIdentifier(owner), completion: completion)
        let decision = state.withLock { state in
            let decision = state.plan.ask(name, now: Self.now)
            switch decision {
            case .known, .refresh: break
            case .lookUp, .wait: state.waiting[name, default: []].append(waiter)
            }
            return decision
        }
        switch decision {
        case .known(let addresses): completion(.success(addresses))
        case .wait: break
        case .lookUp: begin(name)
        case .refresh(let addresses):
            completion(.success(addresses))
            begin(name)
        }
    }

    /// Completes at once for an owner who does not need the addresses any more.
    func cancel(_ name: LookupPlan.Name, for owner: AnyObject) {
        let id = ObjectIdentifier(owner)
        let cancelled = state.withLock { state in
            guard let waiting = state.waiting[name] else { return [Waiter]() }
            let others = waiting.filter { $0.id != id }
            state.waiting[name] = others.isEmpty ? nil : others
            if others.isEmpty { state.plan.cancel(name) }
            return waiting.filter { $0.id == id }
        }
        for waiter in cancelled { waiter.completion(.failure(.init(isTemporary: true, text: "Timed out"))) }
    }

    private static var now: UInt64 { NIODeadline.now().uptimeNanoseconds }

    private func begin(_ name: LookupPlan.Name) {
        var next: LookupPlan.Name? = name
        while let name = next {
            let isStarted = Self.startThread { [self] in
                var next: LookupPlan.Name? = name
                while let name = next { next = finish(name, lookUp(name.host)) }
            }
            if isStarted { return }
            next = finish(name, .failure(.init(isTemporary: true, text: "The system has no more threads")))
        }
    }

    /// Tells the result to those who wait for it.
    ///
    /// - Returns: the name that is looked up next.
    private func finish(_ name: LookupPlan.Name, _ answer: Answer) -> LookupPlan.Name? {
        let (next, answer, waiting) = state.withLock { state in
            let now = Self.now
            var addresses: [SocketAddress]?
            var answer = answer
            switch answer {
            case .success(let found): addresses = found
            case .failure(let failure) where !failure.isTemporary: addresses = []
            case .failure:
                if let former = state.plan.formerAddresses(of: name, now: now) { answer = .success(former) }
            }
            let next = state.plan.ended(name, addresses, now: now)
            return (next, answer, state.waiting.removeValue(forKey: name) ?? [])
        }
        for waiter in waiting { waiter.completion(answer) }
        return next
    }

    /// - Returns: false when the system cannot create a thread.
    private static func startThread(_ run: @escaping @Sendable () -> Void) -> Bool {
        let work = Unmanaged.passRetained(Work(run))
        var thread = pthread_t()
        let code = pthread_create(
            &thread,
            nil,
            { argument in
                guard let argument else { return nil }
                Unmanaged<Work>.fromOpaque(argument).takeRetainedValue().run()
                return nil
            },
            work.toOpaque()
        )
        guard code == 0 else {
            work.release()
            return false
        }
        pthread_detach(thread)
        return true
    }

    /// `EAI_NODATA`, which glibc's headers hide from Swift: the name exists, but has no address.
    private static let noData: Int32 = -5

    /// Asks the system, which may take long.
    @Sendable static func ask(_ host: String) -> Answer {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        hints.ai_protocol = Int32(IPPROTO_TCP)
        var list: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(host, nil, &hints, &list)
        guard code == 0 else {
            let isTemporary = code != EAI_NONAME && code != noData
            return .failure(.init(isTemporary: isTemporary, text: String(cString: gai_strerror(code))))
        }
        defer { freeaddrinfo(list) }
        var addresses: [SocketAddress] = []
        var next = list
        while let info = next?.pointee {
            next = info.ai_next
            guard let address = UnsafeRawPointer(info.ai_addr) else { continue }
            switch info.ai_family {
            case AF_INET: addresses.append(SocketAddress(address.load(as: sockaddr_in.self), host: host))
            case AF_INET6: addresses.append(SocketAddress(address.load(as: sockaddr_in6.self), host: host))
            default: break
            }
        }
        return .success(addresses)
    }
}
