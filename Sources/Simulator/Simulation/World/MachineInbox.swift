import SansIO

/// One item of work for a process.
enum MachineWork {
    case timer(TimerToken, () -> Void)
    case datagram([UInt8], NodeEndpoint)
}

/// The work that waits for a process that could not run, in the order of an event loop.
///
/// A late event loop reads a few datagrams, runs all timers that are due, and so on. After a pause, timers therefore
/// run before most of the datagrams that have arrived are read, although these may include answers. This is why slow
/// nodes suspect healthy ones.
struct MachineInbox {
    /// The number of datagrams that the loop reads in one turn.
    private static let datagramsATurn = 4

    private var datagrams: [([UInt8], NodeEndpoint)] = []
    private var datagramStart = 0
    private var timers: [(token: TimerToken, action: (() -> Void)?)] = []
    private var timerStart = 0
    /// Datagrams that may be read before it is the turn of the timers.
    private var datagramsLeft = Self.datagramsATurn
    /// Timers that may run before it is the turn of the datagrams.
    private var timersLeft = 0

    var isEmpty: Bool { datagramStart == datagrams.count && timerStart == timers.count }

    /// Adds work; false if it is a datagram beyond the limit.
    mutating func add(_ work: MachineWork, datagramLimit: Int) -> Bool {
        switch work {
        case .timer(let token, let action): timers.append((token, action))
        case .datagram(let bytes, let source):
            guard datagrams.count - datagramStart < datagramLimit else { return false }
            datagrams.append((bytes, source))
        }
        return true
    }

    mutating func cancel(_ token: TimerToken) {
        for position in timerStart..<timers.count where timers[position].token == token {
            timers[position].action = nil
        }
    }

    /// Removes and returns the next item of work.
    mutating func next() -> MachineWork? {
        while !isEmpty {
            if timersLeft > 0, timerStart < timers.count {
                timersLeft -= 1
                let timer = timers[timerStart]
                timers[timerStart].action = nil
                timerStart += 1
                if timerStart == timers.count {
                    timers.removeAll(keepingCapacity: true)
                    timerStart = 0
                }
                if let action = timer.action { return .timer(timer.token, action) }
            } else if datagramsLeft > 0, datagramStart < datagrams.count {
                datagramsLeft -= 1
                let datagram = datagrams[datagramStart]
                datagrams[datagramStart].0 = []
                datagramStart += 1
                if datagramStart == datagrams.count {
                    datagrams.removeAll(keepingCapacity: true)
                    datagramStart = 0
                }
                return .datagram(datagram.0, datagram.1)
            } else {
                timersLeft = timers.count - timerStart
                datagramsLeft = Self.datagramsATurn
            }
        }
        return nil
    }
}
