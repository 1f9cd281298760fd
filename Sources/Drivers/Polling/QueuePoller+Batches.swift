import Delivery
import DequeModule
import EventModel
import Router
import SansIO

extension QueuePoller {
    private static let parallelDeletes: Int = 16
    private static let deleteAttempts: Int = 3

    func startBatches(upTo limit: Int, at now: Timestamp) {
        while runningBatches < limit, let since = held.pendingSince {
            let isDue = now >= since + definition.window || mode == .finishing || share.isShortOfMemory
            guard isDue || held.hasFullBatch(for: definition) else { return }
            let batch = held.takeBatch(for: definition)
            guard !batch.isEmpty else { return }
            runningBatches += 1
            share.batches += 1
            let end: (BatchOutcome) -> Void = { [self] outcome in
                runningBatches -= 1
                share.batches -= 1
                finish(batch, outcome, after: clock.now - now)
                scheduleAdvance()
            }
            if now - since >= Self.reviewInterval, let failure: DeliveryFailure = handler.refusalAfterWait {
                end(.failed(failure))
            } else {
                handler.handle(batch, completion: end)
            }
        }
    }

    private func finish(_ batch: [PolledMessage], _ outcome: BatchOutcome, after duration: Duration) {
        var (succeeded, failed): ([PolledMessage], [PolledMessage]) = (batch, [])
        switch outcome {
        case .succeeded: health.batchFailure = nil
        case .partial(let ids, let failure):
            (succeeded, failed) = (batch.filter { !ids.contains($0.id) }, batch.filter { ids.contains($0.id) })
            recordFailed(failed, failure)
            // The handler works, so bad messages must not slow down the others for long.
            if succeeded.isEmpty { backOff(afterFailures: 1) }
        case .failed(let failure):
            (succeeded, failed) = ([], batch)
            recordFailed(failed, failure)
            concurrency = max(1, min(concurrency, runningBatches + 1) / 2)
            health.failedBatches += 1
            backOff(afterFailures: health.failedBatches)
        }
        if !succeeded.isEmpty {
            health.failedBatches = 0
            if runningBatches + 1 >= concurrency { concurrency += 1 }
        }
        recordBatch(succeeded: succeeded, failed: failed.count, duration: duration)
        for handle in held.finish(succeeded: succeeded, failed: failed) { deletions.append(handle) }
    }

    func startDeletions() {
        while deleteCalls < Self.parallelDeletes, deletions.count > 0 {
            let entries = (0..<Self.messagesPerCall).compactMap { index in
                deletions.popFirst().map {
                    JSONValue.object(["Id": .string("\(index)"), "ReceiptHandle": .string($0)])
                }
            }
            if deletions.count == 0 { deletions = Deque() }
            deleteCalls += 1
            delete(entries, attempt: 1)
        }
    }

    private func delete(_ entries: [JSONValue], attempt: Int) {
        source.call(.delete, ["Entries": .array(entries)]) { [self] result in
            switch result {
            case .failure(let failure) where failure.isRetryable && attempt < Self.deleteAttempts:
                count { $0.sourceErrors += 1 }
                _ = clock.schedule(after: Self.reviewInterval, for: owner) { [self] in
                    if mode == .suspended { endDelete(nil) } else { delete(entries, attempt: attempt + 1) }
                }
            case .failure(let failure):
                if failure.isDenial {
                    receives.deniedDeletion = ["Entries": .array(entries)]
                    mayHaveMessages = true
                }
                endDelete(failure)
            case .success(let output):
                let refused = output["Failed"]?.array ?? []
                recordDeleted(entries.count - refused.count)
                let text = "The queue refused a receipt. Its visibility timeout may be shorter than a batch takes."
                endDelete(refused.isEmpty ? nil : .permanent("DELETE_FAILED", text))
            }
        }
    }

    /// What is not deleted runs again, so a failure slows the poller down.
    private func endDelete(_ failure: DeliveryFailure?) {
        deleteCalls -= 1
        health.failedDeletes = failure == nil ? 0 : health.failedDeletes + 1
        if let failure {
            count { $0.sourceErrors += 1 }
            noteBatchFailure(failure)
            backOff(afterFailures: health.failedDeletes)
        }
        scheduleAdvance()
    }
}
