import StorePorts

/// For the simulator's checkers, which observe what reaches the store below this one.
extension EncryptedStore {
    package func event(of record: IntakeRecord) -> [UInt8]? {
        try? decrypt(record.event, at: .intake(target: record.targets.first ?? 0, acceptedAt: record.acceptedAt))
    }

    package func contents(of send: QueueSend) -> [[UInt8]] {
        send.messages.compactMap { try? decrypt($0.content, at: .message(queue: send.queue, $0.key)) }
    }
}
