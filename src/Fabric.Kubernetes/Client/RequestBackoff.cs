using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>One backoff for all requests of a connection, so that no caller's retry loop can flood a failing API server.</summary>
/// <remarks>
/// After several failures in a row, requests that have failed are suppressed: they fail locally, except one probe per delay. The backoff ends for all
/// once the server recovers. A request that has not failed yet is sent, so that one broken resource or webhook blocks no other. Thread-safe.
/// </remarks>
/// <param name="jitter">Returns a number from 0 to 1.</param>
internal sealed class RequestBackoff(TimeProvider time, Func<double> jitter)
{
    private const int ToleratedFailures = 5;

    /// <summary>Once this many different requests have failed, all requests are suppressed.</summary>
    private const int MaxKeys = 256;

    /// <summary>How soon a caller should retry a request that was suppressed. That costs the server nothing.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>The delays between probes. With jitter they are at most half a lease's default duration, so nodes renew in time after an outage.</summary>
    private static readonly Backoff Delays = new(TimeSpan.FromSeconds(0.25), TimeSpan.FromSeconds(2.5));

    private readonly Lock _gate = new();
    private readonly long _createdAt = time.GetTimestamp();
    private readonly HashSet<string> _failed = [];
    private readonly HashSet<string> _probed = [];
    private readonly Dictionary<string, (TimeSpan Until, KubernetesException Cause)> _throttled = [];
    private KubernetesException? _outage;
    private TimeSpan _nextProbe;
    private int _failures;
    private int _probes;

    private TimeSpan Now => time.GetElapsedTime(_createdAt);

    /// <returns>How long to wait before sending: the rest of a short Retry-After.</returns>
    /// <exception cref="KubernetesException">The request is suppressed. The exception repeats the server's last failure.</exception>
    public TimeSpan Admit(ApiCall call)
    {
        lock (_gate)
        {
            if (_outage is null && _throttled.Count == 0)
                return TimeSpan.Zero;
            var (key, now) = (call.Key, Now);
            var wait = _throttled.TryGetValue(key, out var throttle) && throttle.Until > now ? throttle.Until - now : TimeSpan.Zero;
            if (wait > PollInterval)
                throw Suppressed(call, throttle.Cause, wait);
            if (_outage is null || _failed.Count < MaxKeys && !_failed.Contains(key))
                return wait;
            // Requests take turns as the probe. Otherwise the most frequent one, which may fail for its own reason, could prolong the backoff forever.
            var hasProbed = _probed.Contains(key);
            if (now < (hasProbed ? _nextProbe + PollInterval : _nextProbe))
                throw Suppressed(call, _outage, PollInterval);
            if (hasProbed)
                _probed.Clear();
            _probed.Add(key);
            ScheduleProbe();
            return wait;
        }
    }

    /// <summary>Records the outcome of a request that was sent.</summary>
    /// <param name="failure">Null for a success.</param>
    public void Record(ApiCall call, KubernetesException? failure)
    {
        lock (_gate)
        {
            foreach (var (key, throttle) in _throttled)
            {
                if (throttle.Until <= Now)
                    _throttled.Remove(key);
            }
            if (failure is not ({ IsTransient: true } or { Fault: ApiFault.Unauthorized }))
            {
                (_outage, _failures, _probes) = (null, 0, 0);
                _failed.Clear();
                _probed.Clear();
                return;
            }
            if (failure.RetryAfter is { } delay)
                _throttled[call.Key] = (Now + delay, failure);
            if (_failed.Count < MaxKeys)
                _failed.Add(call.Key);
            if (++_failures <= ToleratedFailures)
                return;
            if (_outage is null)
                ScheduleProbe();
            _outage = failure;
        }
    }

    private static KubernetesException Suppressed(ApiCall call, KubernetesException cause, TimeSpan retryAfter) =>
        new(call.Name, cause.Fault, cause.Reason, hadNoEffect: true, retryAfter) { IsSuppressed = true };

    private void ScheduleProbe() => _nextProbe = Now + Delays.Delay(++_probes) * (1 + jitter());
}
