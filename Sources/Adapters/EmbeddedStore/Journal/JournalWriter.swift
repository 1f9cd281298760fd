import Glibc
import StorePorts

/// The journal's thread: writes what is queued and synchronises the disk once for all of it. Confined to that thread.
final class JournalWriter {
    private let journal: Journal
    private let gate: ShardGate
    /// The calls that make the next segment's file ahead of time.
    private let spareFiles: FileOperations
    private var current: Journal.Live?
    /// The offset of the next frame in `current`. If `current` is nil, the end of the last segment's frames.
    private var offset: Int
    private var nextFrame: UInt64
    private var nextSegment: UInt64
    private var nextFileIndex: Int
    private var maker: WorkerThread?
    /// The number of the next reservation of sequences. Opening the store made one already.
    private var reservations: UInt64

    init(journal: Journal, start: Journal.Start, gate: ShardGate, precedence: DiskPrecedence) {
        self.journal = journal
        self.gate = gate
        spareFiles = precedence.givingWay(journal.files) { journal.shared.withLock { $0.awaitsFile } }
        offset = start.lastEnd
        nextFrame = start.nextFrame
        nextSegment = start.nextSegment
        nextFileIndex = start.nextFileIndex
        reservations = journal.sequences.foundTurn + 2
    }

    func run() {
        var used: RawBuffer?
        var hasShortTurns = false
        while let group = journal.nextGroup(reusing: used) {
            if group.hasShortTurns != hasShortTurns {
                hasShortTurns = group.hasShortTurns
                ThreadTurns.set(areShort: hasShortTurns)
            }
            if let limit = group.reserveBelow { reserve(below: limit) }
            if group.beginsSegment { beginRequestedSegment() }
            if group.frames > 0 || !group.notes.isEmpty { commit(group) }
            used = group.buffer
        }
        // The members of a cell go on from the last reservation.
        if journal.changes == nil, case .close(let next) = journal.shared.withLock({ $0.ending }) {
            _ = journal.sequences.reserve(below: next, turn: reservations)
        }
        maker?.join()
        gate.postJournalEnded()
    }

    /// After a failure, the retirement asks again.
    private func beginRequestedSegment() {
        guard (try? makeRoom(for: JournalFormat.largestSegmentBytes, isForNotes: false)) != nil else { return }
        journal.noteRequested(segment: nextSegment - 1)
    }

    /// Reserves sequences. A failure is retried later, while half a block is left.
    private func reserve(below limit: UInt64) {
        do throws(StoreError) {
            try journal.sequences.reserve(below: limit, turn: reservations, through: journal.changes) {
                // In one step: the tap must have the limit before it is used, and a checkpoint must have what the tap has.
                journal.shared.withLock { state in
                    state.sequenceLimit = limit
                    journal.tap.add([StoreChange.encode(sequencesBelow: limit)])
                }
            }
        } catch {
            let retry = monotonicNanoseconds() + Journal.retryNanoseconds
            journal.shared.withLock { $0.reserveRetry = retry }
            return
        }
        reservations += 1
    }

    /// Writes appends and notes. Notes are written even without room for appends, because losing them would repeat
    /// deliveries.
    private func commit(_ group: Journal.Group) {
        var appends = group.frames
        if let failure = journal.changes?.failure { return refuse(&appends, failure) }
        let appendBytes = group.buffer.count
        if !group.notes.isEmpty { encode(group.notes, into: group.buffer) }
        var position = 0
        if appends > 0, journal.space.isFull(now: monotonicNanoseconds()) {
            refuse(&appends, journal.space.error)
            position = appendBytes
        }
        while position < group.buffer.count {
            do throws(StoreError) {
                let firstBytes = FrameHeader.frameBytes(at: group.buffer.base + position)
                try makeRoom(for: firstBytes, isForNotes: position >= appendBytes)
            } catch {
                refuse(&appends, error)
                guard position < appendBytes else { return keep(group.notes) }
                position = appendBytes
                continue
            }
            do throws(StoreError) {
                let part = complete(group.buffer, from: position)
                try write(group.buffer, from: position, byteCount: part.byteCount)
                let written = min(part.frames, appends)
                if written > 0 { journal.shared.withLock { $0.isFull = false } }
                if written > 0 { post(frames: written, offset: offset) }
                offset += part.byteCount
                nextFrame += UInt64(part.frames)
                position += part.byteCount
                appends -= written
            } catch {
                refuse(&appends, error)
                return keep(group.notes)
            }
        }
        if let last = group.lastNote { journal.shared.withLock { $0.writtenNotes = last } }
        prepareSpare()
    }

    /// Adds notes behind the records, in frames that fit into any segment.
    private func encode(_ notes: JournalNotes, into buffer: RawBuffer) {
        let limit = (journal.segmentBytes - JournalFormat.pageBytes) / 32
        var first = 0
        while first < notes.count {
            let last = min(first + limit, notes.count)
            let deliveries = notes.deliveries.count
            let part = JournalNotes(
                deliveries: Array(notes.deliveries[min(first, deliveries)..<min(last, deliveries)]),
                events: Array(notes.events[max(first, deliveries) - deliveries..<max(last, deliveries) - deliveries])
            )
            JournalPayload.encode(notes: part, to: buffer.extend(by: part.frameBytes))
            first = last
        }
    }

    /// Completes the frames from `position` on that fit into the current segment.
    private func complete(_ buffer: RawBuffer, from position: Int) -> (frames: Int, byteCount: Int) {
        guard let current else { return (0, 0) }
        var frames = 0
        var byteCount = 0
        while position + byteCount < buffer.count {
            let start = buffer.base + position + byteCount
            let length = FrameHeader.frameBytes(at: start)
            guard offset + byteCount + length <= current.file.room else { break }
            FrameHeader.complete(
                at: start,
                segment: current.number,
                number: nextFrame + UInt64(frames),
                groupStart: offset
            )
            frames += 1
            byteCount += length
        }
        return (frames, byteCount)
    }

    /// Makes frames durable: writes and synchronises them, or commits and then writes them. Writes whole pages if the buffer
    /// allows it, so that the kernel need not read them first.
    private func write(_ buffer: RawBuffer, from position: Int, byteCount: Int) throws(StoreError) {
        guard let current else { return }
        var length = byteCount
        if position + byteCount == buffer.count {
            let end = offset + byteCount
            let padding = min(JournalFormat.roundUp(end, to: JournalFormat.pageBytes), current.file.room) - end
            buffer.reserve(padding)
            (buffer.base + position + byteCount).initializeMemory(as: UInt8.self, repeating: 0, count: padding)
            length += padding
        }
        let bytes = UnsafeRawBufferPointer(start: buffer.base + position, count: length)
        let frames = UnsafeRawBufferPointer(rebasing: bytes[..<byteCount])
        if let changes = journal.changes {
            try changes.commit(StoreChange.encode(frames: frames, segment: current.number, offset: offset)) {
                () throws(StoreError) in
                let code = journal.files.write(current.file.descriptor, bytes, offset)
                guard code == 0 else { throw fileError(code, "cannot write \(current.file.path)") }
                noteWritten(length, end: offset + byteCount)
            }
        } else {
            var code = journal.files.write(current.file.descriptor, bytes, offset)
            if code == 0 { code = journal.files.synchronise(current.file.descriptor) }
            guard code == 0 else {
                abandonSegment(buffer.base + position, byteCount: byteCount)
                throw fileError(code, "cannot write \(current.file.path)")
            }
            noteWritten(length, end: offset + byteCount)
            journal.tap.add(StoreChange.encode(frames: frames, segment: current.number, offset: offset))
        }
    }

    /// Tells where the frames end now. This comes before the changes count as written in a cell, or reach the tap, because a
    /// checkpoint must contain what does.
    private func noteWritten(_ byteCount: Int, end: Int) {
        journal.shared.withLock { state in
            state.synchronisations += 1
            state.bytesWritten += UInt64(byteCount)
            state.end = end
        }
        if let current { journal.watermark.advance(segment: current.number, end: end) }
    }

    /// Ends the current segment after a failed write or synchronisation, because the kernel may have dropped the pages. The
    /// next segment's header records where this one ends. The zeros protect against a crash before that header is written.
    private func abandonSegment(_ frames: UnsafeMutableRawPointer, byteCount: Int) {
        guard let current else { return }
        frames.initializeMemory(as: UInt8.self, repeating: 0, count: byteCount)
        let zeros = UnsafeRawBufferPointer(start: frames, count: byteCount)
        _ = journal.files.write(current.file.descriptor, zeros, offset)
        self.current = nil
    }

    private func makeRoom(for byteCount: Int, isForNotes: Bool) throws(StoreError) {
        if let current, offset + byteCount <= current.file.room { return }
        let file = try takeFile(isForNotes: isForNotes)
        let oldest = journal.shared.withLock { $0.live.first?.number } ?? nextSegment
        let header = SegmentHeader(
            number: nextSegment,
            oldestLive: oldest,
            previousEnd: UInt32(offset),
            firstFrame: nextFrame
        )
        var page = [UInt8](repeating: 0, count: JournalFormat.pageBytes)
        page.withUnsafeMutableBytes { bytes in
            if let start = bytes.baseAddress { header.encode(to: start) }
        }
        let live = Journal.Live(number: nextSegment, file: file)
        do throws(StoreError) { try begin(live, header, page) } catch {
            if journal.changes?.failure == nil { giveBack(file, isFull: error.code == .full) }
            throw error
        }
        current = live
        offset = JournalFormat.pageBytes
        nextSegment += 1
        post(frames: 0, offset: offset)
    }

    /// Writes the header of a segment, and makes it durable.
    private func begin(_ live: Journal.Live, _ header: SegmentHeader, _ page: [UInt8]) throws(StoreError) {
        let file = live.file
        let write = { () throws(StoreError) in
            let code = page.withUnsafeBytes { self.journal.files.write(file.descriptor, $0, 0) }
            guard code == 0 else { throw fileError(code, "cannot begin \(file.path)") }
        }
        if let changes = journal.changes {
            return try changes.commit([StoreChange.encode(header)]) { () throws(StoreError) in
                try write()
                noteBegun(live)
            }
        }
        try write()
        // The header must be on disk before any frame. If a power failure destroyed the header but not a frame, the
        // segment's number would be used again, and the frame would be taken for a part of the new segment.
        let code = journal.files.synchronise(file.descriptor)
        guard code == 0 else { throw fileError(code, "cannot begin \(file.path)") }
        noteBegun(live)
        journal.tap.add([StoreChange.encode(header)])
    }

    private func noteBegun(_ live: Journal.Live) {
        journal.shared.withLock { state in
            state.live.append(live)
            state.end = JournalFormat.pageBytes
            state.bytesWritten += UInt64(JournalFormat.pageBytes)
        }
        journal.watermark.advance(segment: live.number, end: JournalFormat.pageBytes)
    }

    /// Takes a file for the next segment. The last segment below the limit is for notes, so that they have room when
    /// appends do not.
    private func takeFile(isForNotes: Bool) throws(StoreError) -> JournalFile {
        let used = journal.shared.withLock { $0.live.count }
        guard used < journal.fileLimit - (isForNotes ? 0 : 1) else {
            throw StoreError(.full, "the journal is at its limit: \(used) of \(journal.fileLimit) segments are in use")
        }
        journal.shared.lock()
        while journal.shared.guarded.pointee.free.isEmpty, journal.shared.guarded.pointee.isMaking {
            journal.shared.guarded.pointee.awaitsFile = true
            journal.shared.wait(until: nil)
        }
        journal.shared.guarded.pointee.awaitsFile = false
        if !journal.shared.guarded.pointee.free.isEmpty {
            let file = journal.shared.guarded.pointee.free.removeFirst()
            journal.shared.unlock()
            return file
        }
        journal.shared.unlock()
        guard journal.space.hasRoom(for: journal.segmentBytes) else { throw journal.space.error }
        let file = try journal.makeFile(at: nextPath(), with: journal.files)
        journal.shared.withLock { $0.fileCount += 1 }
        return file
    }

    /// Handles a file whose header could not be written. If the disk is full, the file stays the first one to be used,
    /// because free files are in the order of their former segments. After other errors, the file is removed.
    private func giveBack(_ file: JournalFile, isFull: Bool) {
        journal.shared.withLock { state in
            if isFull { state.free.insert(file, at: 0) } else { state.fileCount -= 1 }
        }
        guard !isFull else { return }
        // The segment's number is used again, so this file, whose header may contain it, must not return after a power
        // failure.
        file.remove()
        _ = journal.files.synchroniseName(of: file.path)
    }

    private func nextPath() -> String {
        defer { nextFileIndex += 1 }
        return JournalDirectory.path(nextFileIndex, in: journal.directory)
    }

    /// When the current segment is half full, creates the next segment's file on another thread.
    private func prepareSpare() {
        guard let current, offset > current.file.byteCount / 2 else { return }
        let (journal, files) = (journal, spareFiles)
        let wanted = journal.shared.withLock { state in
            guard state.free.isEmpty, !state.isMaking, state.fileCount < journal.fileLimit else { return false }
            state.isMaking = true
            return true
        }
        guard wanted else { return }
        maker?.join()
        maker = nil
        let path = nextPath()
        let made = try? WorkerThread(name: "busbar-segment") {
            let hasRoom = journal.space.hasRoom(for: journal.segmentBytes)
            let file = hasRoom ? try? journal.makeFile(at: path, with: files) : nil
            journal.shared.withLock { state in
                state.isMaking = false
                if let file {
                    state.free.append(file)
                    state.fileCount += 1
                }
                journal.shared.signal()
            }
        }
        if let made { maker = made } else { journal.shared.withLock { $0.isMaking = false } }
    }

    private func post(frames: Int, offset: Int) {
        guard let current else { return }
        gate.post(JournalOutcome(frames: frames, segment: current.number, offset: offset, error: nil))
    }

    /// Fails the remaining appends of a group.
    private func refuse(_ appends: inout Int, _ error: StoreError) {
        guard appends > 0 else { return }
        let now = monotonicNanoseconds()
        let isFull = error.code == .full
        // If the check of free space detects the full disk, it also detects when there is room again.
        let isFlagged = isFull && !journal.space.isFull(now: now)
        let isCrowded = journal.shared.withLock { state in
            state.isFull = isFlagged
            state.fullCheck = now + 2_000_000_000
            let isCrowded = isFull && state.live.count >= journal.fileLimit - 1
            if isCrowded { state.isCrowded = true }
            return isCrowded
        }
        gate.post(JournalOutcome(frames: appends, segment: 0, offset: 0, error: error, isCrowded: isCrowded))
        appends = 0
    }

    /// Keeps notes that could not be written for a later try, unless the thread is ending.
    private func keep(_ notes: JournalNotes) {
        guard !notes.isEmpty, journal.changes?.failure == nil else { return }
        journal.shared.withLock { state in
            guard state.ending == nil else { return }
            state.notes.deliveries.append(contentsOf: notes.deliveries)
            state.notes.events.append(contentsOf: notes.events)
            state.noteRetry = monotonicNanoseconds() + Journal.retryNanoseconds
        }
    }
}
