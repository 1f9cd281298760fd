import AWSWire
import EventModel
import Queues
import SansIO
import StorePorts

extension QueueService {
    var settleOperations: [DeclaredOperation] {
        let bound: String = "ten receipt handles in a call, or 1,000 for a pull queue"
        return [
            AWSOperation("DeleteMessage", on: byURL, audit: .data).existing().limited(by: bound).run(deleteMessage),
            QueueBatch.operation(of: "DeleteMessage", on: byURL).existing().limited(by: bound).run(
                deleteMessageBatch
            ),
            AWSOperation("ChangeMessageVisibility", on: byURL, audit: .data, input: [.visibilityTimeout])
                .existing().limited(by: bound).run(changeMessageVisibility),
            QueueBatch.operation(of: "ChangeMessageVisibility", on: byURL, entry: [.visibilityTimeout])
                .existing().limited(by: bound).run(changeMessageVisibilityBatch),
        ]
    }

    private func deleteMessage(_ request: QueueRequest<Void>, _ reply: @escaping Respond) throws(AWSError) {
        let queue = try request.queue
        let handle = try receiptHandle(QueueInput(request.call.input), of: queue)
        // Deleting is idempotent: a message that does not exist any more is no error.
        driver.delete([handle.deletion(from: queue)], from: queue.key, receivedAt: handle.receivedAt) { result in
            Self.answer(result, queue: queue.key.name, reply) { outcomes in
                outcomes.first == .expired ? .failure(handle.expired) : .success(nil)
            }
        }
    }

    private func deleteMessageBatch(_ request: QueueRequest<Void>, _ reply: @escaping Respond) throws(AWSError) {
        let queue = try request.queue
        let input = QueueInput(request.call.input)
        var batch = try QueueBatch(input, shape: "DeleteMessageBatchRequestEntry", limit: queue.maximumBatch)
        var handles: [(index: Int, handle: QueueReceiptHandle)] = []
        handles.reserveCapacity(batch.entries.count)
        for (index, entry) in batch.entries.enumerated() {
            do throws(AWSError) {
                handles.append((index, try receiptHandle(entry.input, of: queue)))
                batch.succeed(index)
            } catch {
                try batch.fail(index, error)
            }
        }
        guard let receivedAt = handles.first?.handle.receivedAt else { return reply(.success(batch.output)) }
        let checked = batch
        driver.delete(handles.map { $0.handle.deletion(from: queue) }, from: queue.key, receivedAt: receivedAt) {
            [handles, output = request.call.output] result in
            Self.answer(result, queue: queue.key.name, reply) { outcomes in
                guard handles.count < checked.entries.count || outcomes.contains(.expired) else {
                    let ids = checked.entries.map(\.id)
                    return .success(output.deferred(bytes: 64 * ids.count, text: { Self.allDeleted(ids) }))
                }
                var batch = checked
                for (deleted, outcome) in zip(handles, outcomes) where outcome == .expired {
                    batch.note(deleted.index, deleted.handle.expired)
                }
                return .success(batch.output)
            }
        }
    }

    /// The usual output of DeleteMessageBatch as JSON text.
    private static func allDeleted(_ ids: [String]) -> [UInt8] {
        JSONWriter.bytes(capacity: 24 + 96 * ids.count) { json in
            json.write(syntax: #"{"Successful":["#)
            for index in ids.indices {
                json.write(syntax: index == 0 ? #"{"Id":"# : #",{"Id":"#)
                json.write(string: ids[index])
                json.write(syntax: "}")
            }
            json.write(syntax: "]}")
        }
    }

    private func changeMessageVisibility(_ request: QueueRequest<Void>, _ reply: @escaping Respond) throws(AWSError) {
        let queue = try request.queue
        let change = try VisibilityChange(QueueInput(request.call.input), of: queue, in: self)
        driver.changeVisibility(
            of: change.handle.key,
            receipt: change.handle.receipt(from: queue),
            in: queue.key,
            to: change.timeout
        ) { result in
            Self.answer(result, queue: queue.key.name, reply) { isThere in
                isThere ? .success(nil) : .failure(change.noMessage)
            }
        }
    }

    private func changeMessageVisibilityBatch(_ request: QueueRequest<Void>, _ reply: @escaping Respond)
        throws(AWSError)
    {
        let queue = try request.queue
        let input = QueueInput(request.call.input)
        let gathering = QueueBatchGathering(
            try QueueBatch(input, shape: "ChangeMessageVisibilityBatchRequestEntry", limit: queue.maximumBatch)
        )
        var changes: [(index: Int, change: VisibilityChange)] = []
        for (index, entry) in gathering.batch.entries.enumerated() {
            do throws(AWSError) {
                changes.append((index, try VisibilityChange(entry.input, of: queue, in: self)))
            } catch {
                try gathering.batch.fail(index, error)
            }
        }
        gathering.open = changes.count
        guard !changes.isEmpty else { return reply(.success(gathering.batch.output)) }
        for (index, change) in changes {
            driver.changeVisibility(
                of: change.handle.key,
                receipt: change.handle.receipt(from: queue),
                in: queue.key,
                to: change.timeout
            ) { result in
                switch result {
                case .success(true): gathering.batch.succeed(index)
                case .success(false): gathering.batch.note(index, change.noMessage)
                case .failure(let fault): gathering.batch.note(index, Self.error(fault, queue: queue.key.name))
                }
                gathering.open -= 1
                if gathering.open == 0 { reply(.success(gathering.batch.output)) }
            }
        }
    }

    /// The receipt handle of a request; throws when it is not one of this queue.
    fileprivate func receiptHandle(_ input: QueueInput, of queue: Queue) throws(AWSError) -> QueueReceiptHandle {
        let text = try input.required("ReceiptHandle")
        guard var handle = QueueReceiptHandle(text),
            let key = driver.messageKey(handle.key, receivedFrom: handle.queue, in: queue)
        else {
            throw AWSError(
                .receiptHandleIsInvalid,
                "The input receipt handle \"\(text)\" is not a valid receipt handle."
            )
        }
        (handle.queue, handle.key) = (queue.number, key)
        return handle
    }
}

/// A batch that waits for the results of its entries.
private final class QueueBatchGathering {
    var batch: QueueBatch
    var open = 0

    init(_ batch: QueueBatch) {
        self.batch = batch
    }
}

/// One change of a message's visibility timeout (spec: control §13.3).
private struct VisibilityChange {
    private static let longest = 43_200

    var handle: QueueReceiptHandle
    var timeout: Duration

    init(_ input: QueueInput, of queue: Queue, in service: QueueService) throws(AWSError) {
        handle = try service.receiptHandle(input, of: queue)
        let range = 0...Self.longest
        guard let seconds = try input.integer("VisibilityTimeout", range, "Must be between 0 and 43200.") else {
            throw QueueInput.missing("VisibilityTimeout")
        }
        timeout = .seconds(seconds)
        guard service.driver.now + timeout <= handle.receivedAt + .seconds(Self.longest) else {
            throw QueueInput.invalid(
                seconds,
                "VisibilityTimeout",
                "Total VisibilityTimeout for the message is beyond the limit [43200 seconds]."
            )
        }
    }

    /// The error for a message that was deleted, or for an old receipt of a FIFO queue.
    var noMessage: AWSError {
        QueueInput.invalid(
            handle.text,
            "ReceiptHandle",
            "Message does not exist or is not available for visibility timeout change."
        )
    }
}
