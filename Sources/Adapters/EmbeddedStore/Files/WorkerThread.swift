import Glibc
import StorePorts

/// One operating-system thread that runs one function and can be joined.
struct WorkerThread {
    private final class Body {
        let run: @Sendable () -> Void
        let name: String
        init(_ run: @escaping @Sendable () -> Void, _ name: String) { (self.run, self.name) = (run, name) }
    }

    private let handle: pthread_t

    /// Starts a thread.
    ///
    /// - Throws: `failed` when the system cannot create a thread.
    init(name: String, _ run: @escaping @Sendable () -> Void) throws(StoreError) {
        let body = Unmanaged.passRetained(Body(run, name))
        var started = pthread_t()
        let code = pthread_create(
            &started,
            nil,
            { argument in
                guard let argument else { return nil }
                let body = Unmanaged<Body>.fromOpaque(argument).takeRetainedValue()
                WorkerThread.take(name: body.name)
                body.run()
                return nil
            },
            body.toOpaque()
        )
        guard code == 0 else {
            body.release()
            throw StoreError(.failed, "cannot start the \(name) thread: \(describe(code))")
        }
        handle = started
    }

    /// Names the calling thread for `top` and other tools. Otherwise it has the name of the thread that started it.
    private static func take(name: String) {
        let file = open("/proc/thread-self/comm", O_WRONLY)
        guard file >= 0 else { return }
        _ = write(file, name, name.utf8.count)
        close(file)
    }

    /// Lets calls that wait for the shard and the journal come before the work of the calling thread.
    static func lowerPriority() { _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 5) }

    /// Waits for the function to return.
    func join() {
        pthread_join(handle, nil)
    }
}

/// Hands an object to the one thread that will use it.
///
/// Unchecked because the former thread does not use the object while the new thread runs.
final class ThreadOwned<Value>: @unchecked Sendable {
    let value: Value

    init(_ value: Value) {
        self.value = value
    }
}

/// The system's description of an error number.
func describe(_ code: Int32) -> String {
    guard let text = strerror(code) else { return "error \(code)" }
    return String(cString: text)
}
