import StorePorts

/// Work on a thread of its own, which may take long.
struct SideWork {
    var thread: WorkerThread
    /// Has the work end early.
    var cancel: () -> Void
}

extension EmbeddedStore {
    /// Does work on a thread of its own. The store closes only after it has ended.
    func runAside<Value: Sendable>(
        name: String,
        cancel: @escaping () -> Void = {},
        _ work: @escaping @Sendable () throws(StoreError) -> Value,
        completion: @escaping StoreCompletion<Value>
    ) {
        let slot = OperationSlot<Value>()
        let number = nextOperation
        nextOperation += 1
        do throws(StoreError) {
            let thread = try WorkerThread(name: name) { [gate] in
                do throws(StoreError) { slot.succeed(try work()) } catch { slot.fail(error) }
                gate.post(operation: number)
            }
            sideWork[number] = SideWork(thread: thread, cancel: cancel)
        } catch {
            return later { completion(.failure(error)) }
        }
        operations[number] = { [unowned self] in
            sideWork.removeValue(forKey: number)?.thread.join()
            completion(slot.result)
        }
    }
}
