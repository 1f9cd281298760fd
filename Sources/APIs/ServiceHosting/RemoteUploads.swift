import Accounting
import EventModel
import PeerProtocol
import Router
import SansIO

/// The payloads that other cells send ahead of calls which exceed a frame. They count for the caller's account.
final class RemoteUploads {
    private final class Upload {
        let size: Int
        let memory: MemoryReservation
        var bytes: [UInt8] = []
        /// Replaces the bytes once all have arrived.
        var text: String?
        var timer: TimerToken?

        init(size: Int, memory: MemoryReservation) {
            self.size = size
            self.memory = memory
        }
    }

    /// How long the next part may take. One takes half a minute at 1 Mbit/s.
    private static let patience: Duration = .seconds(120)
    /// The length of a request ID.
    private static let idBytes: Int = 36
    /// Bounds the number of uploads, whatever sizes a peer announces.
    private static let leastReservedBytes: Int = 1 << 20

    private let clock: any ClockPort
    private let memory: MemoryLedger
    private var uploads: [RemoteCallKey: Upload] = [:]

    init(clock: any ClockPort, memory: MemoryLedger) {
        self.clock = clock
        self.memory = memory
    }

    /// Expects a payload; false if the account has no memory for it.
    func begin(_ key: RemoteCallKey, bytes: Int, of account: AccountID) -> Bool {
        remove(key)
        guard let reservation = memory[account].reserve(max(bytes, Self.leastReservedBytes), for: .requests) else {
            return false
        }
        let upload: Upload = Upload(size: bytes, memory: reservation)
        uploads[key] = upload
        keep(upload, key)
        return true
    }

    /// Takes the next part of a payload.
    func append(_ call: IncomingCall, respond: @escaping (CallResponse) -> Void) {
        let key: RemoteCallKey = RemoteCallKey(account: call.source, requestID: Array(call.body.prefix(Self.idBytes)))
        let part: ArraySlice<UInt8> = call.body.dropFirst(Self.idBytes)
        guard let upload = uploads[key], upload.text == nil, !part.isEmpty,
            upload.bytes.count + part.count <= upload.size
        else {
            remove(key)
            return respond(.rejected("The cell of account \(call.account) no longer expects the upload. Try again."))
        }
        upload.bytes.reserveCapacity(upload.size)
        upload.bytes += part
        if upload.bytes.count == upload.size {
            upload.text = String(decoding: upload.bytes, as: UTF8.self)
            upload.bytes = []
        }
        keep(upload, key)
        respond(.success([]))
    }

    /// A payload that is complete. It stays, because the call may be repeated with answers.
    func text(of key: RemoteCallKey) -> String? { uploads[key]?.text }

    func remove(_ key: RemoteCallKey) {
        if let timer = uploads.removeValue(forKey: key)?.timer { clock.cancel(timer) }
    }

    private func keep(_ upload: Upload, _ key: RemoteCallKey) {
        if let timer = upload.timer { clock.cancel(timer) }
        upload.timer = clock.schedule(after: Self.patience, for: .node) { [weak self] in self?.uploads[key] = nil }
    }
}
