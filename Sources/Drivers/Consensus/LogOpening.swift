/// Reads or creates all files of the log.
struct LogOpening {
    let state: LogState
    let replay: LogReplay
    let markTurn: UInt64

    init(_ files: any LogFilePort) throws(LogError) {
        let names = Set(try files.names())
        let numbers = names.compactMap(LogFormat.fileNumber).sorted()
        let hasMark = names.contains(LogMark.name)
        let state = names.contains(LogState.name) ? try LogState.read(files) : nil
        if state == nil {
            // The mark is written after the state, so without it nothing was ever used.
            guard numbers.isEmpty, !hasMark else {
                throw LogError(.corrupt, "the file \"\(LogState.name)\" of the cell's log is missing or corrupt")
            }
            try LogState().write(files, isNew: true)
        }
        var found = state ?? LogState()
        let mark = hasMark ? try LogMark.read(files) : LogMark(turn: 0, synchronised: LogPosition(raw: 0))
        let synchronised = max(found.synchronised, mark.synchronised)
        replay = try LogReplay(files, found, numbers: numbers, synchronised: synchronised)
        // After the end of a process, the files may have more than the disk. From now on, all of this counts as being on disk.
        for file in replay.index.files where file.number >= synchronised.file {
            try files.synchronise(LogFormat.fileName(file.number))
        }
        found.turn += 1
        found.synchronised = replay.end
        try found.write(files)
        self.state = found
        markTurn = mark.turn + 1
        try LogMark(turn: markTurn, synchronised: replay.end).write(files)
        if !hasMark { try files.synchronise(LogMark.name) }
        for file in replay.leftovers { try files.remove(LogFormat.fileName(file)) }
    }
}
