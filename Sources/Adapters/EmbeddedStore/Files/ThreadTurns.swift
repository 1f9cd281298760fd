import CStore

/// The time slices of threads, which decide how soon a thread runs while others keep all processors busy.
///
/// Linux lets a thread run until its time slice is over, and may notice the end up to 4 ms late. A thread with shorter slices than the
/// others need not wait for it. But it interrupts them more often, which costs some throughput.
public enum ThreadTurns {
    /// Gives the calling thread short time slices or the usual ones. Linux before version 6.12 ignores this.
    public static func set(areShort: Bool) { _ = busbar_set_thread_turn(areShort ? 100_000 : 0) }
}
