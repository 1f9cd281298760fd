import Foundation
import Glibc
import NodeSettings

/// Whether a signal has asked the command to end.
private nonisolated(unsafe) var hasToEnd: sig_atomic_t = 0

/// The terminal of a command that fills the screen. It is as before when the command has ended.
struct Terminal {
    private let former: termios

    /// Takes over the terminal: keys come at once, and nothing that was on it is lost. Nil if input or output is none.
    init?() {
        var settings = termios()
        guard isatty(STDOUT_FILENO) == 1, tcgetattr(STDIN_FILENO, &settings) == 0 else { return nil }
        former = settings
        // Ctrl-C comes as a key, so that the terminal is restored.
        settings.c_lflag &= ~tcflag_t(ICANON | ECHO | ISIG)
        tcsetattr(STDIN_FILENO, TCSANOW, &settings)
        for number in [SIGTERM, SIGHUP, SIGINT] { signal(number) { _ in hasToEnd = 1 } }
        Swift.print("\u{1B}[?1049h\u{1B}[?25l", terminator: "")
        fflush(nil)
    }

    func restore() {
        Swift.print("\u{1B}[?25h\u{1B}[?1049l", terminator: "")
        fflush(nil)
        var settings = former
        tcsetattr(STDIN_FILENO, TCSANOW, &settings)
    }

    /// Replaces the line that the cursor is in.
    static func replaceLine(with text: String) {
        Swift.print("\r\(TerminalText.escaped(text))\u{1B}[K", terminator: "")
    }

    /// Replaces what is on the screen. The lines may have colours, so their text must have passed ``ShortText/cut(_:to:)``.
    func show(_ lines: [String]) {
        Swift.print("\u{1B}[H" + lines.map { "\($0)\u{1B}[K" }.joined(separator: "\r\n") + "\u{1B}[J", terminator: "")
        fflush(nil)
    }

    static var size: (width: Int, height: Int) {
        var size = winsize()
        guard ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0, size.ws_row > 0 else {
            return (100, 40)
        }
        return (Int(size.ws_col), Int(size.ws_row))
    }

    /// What ends a wait.
    enum Signal { case time, resized, quit }

    /// Waits for some time, for `q` or Ctrl-C, or until the size changes.
    func wait(_ time: Duration) -> Signal {
        let clock = ContinuousClock()
        let end = clock.now + time
        let size = Self.size
        while clock.now < end {
            var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
            if poll(&input, 1, 100) > 0 {
                var key: UInt8 = 0
                // A terminal that is gone ends the command, too.
                guard read(STDIN_FILENO, &key, 1) == 1, !["q", "Q", "\u{3}"].contains(UnicodeScalar(key)) else {
                    return .quit
                }
            }
            if hasToEnd != 0 { return .quit }
            if Self.size != size { return .resized }
        }
        return .time
    }
}
