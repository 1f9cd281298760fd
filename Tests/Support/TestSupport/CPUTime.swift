import Glibc

/// The processor time of the calling thread. Unlike a wall clock, it stands still while other processes run.
package enum CPUTime {
    /// Compare two readings only if there is no `await` between them.
    package static var ofThread: Duration {
        var time: timespec = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return Duration.seconds(time.tv_sec) + Duration.nanoseconds(time.tv_nsec)
    }

    package static func measure(_ work: () -> Void) -> Duration {
        let start: Duration = ofThread
        work()
        return ofThread - start
    }
}
