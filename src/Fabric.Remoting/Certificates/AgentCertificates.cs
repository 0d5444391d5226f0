using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Remoting;

/// <summary>Issues this agent's TLS certificate from the cluster's CA, and keeps it valid while <see cref="RunAsync"/> runs.</summary>
/// <remarks>
/// The agent's private key never leaves the process. The CA is stored in a record that all agents share: a Secret, or a lease in the cluster store.
/// If that record is unreachable, the agent uses its last copy, so a store outage affects neither
/// connections nor renewals.
/// </remarks>
public sealed class AgentCertificates
{
    /// <summary>After a write conflict, the next read finds the winner's record. Repeated failures indicate a store problem.</summary>
    private const int MaxWriteAttempts = 5;

    /// <summary>How long a rejected peer certificate is reported as a fault. Akka retries a failed connection well within this time.</summary>
    private static readonly TimeSpan RejectionLifetime = TimeSpan.FromSeconds(30);

    private readonly ChangeSignal _handshakeFailed = new();
    private readonly ISharedRecord _record;
    private readonly string _node;
    private readonly IPAddress _address;
    private readonly CertificateTimings _times;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly FailureStreak _failures = new();
    private readonly Lock _renewalLock = new();
    private ClusterAuthority _authority = null!;
    private X509Certificate2? _certificate;
    private volatile Credentials _current = null!;
    private volatile Rejection? _rejection;
    private volatile string? _readFault;

    private AgentCertificates(
        ISharedRecord record, string node, IPAddress address, CertificateTimings times, TimeProvider time, ILogger log) =>
        (_record, _node, _address, _times, _time, _log) = (record, node, address, times, time, log);

    /// <summary>When the current certificate expires.</summary>
    public DateTimeOffset ValidUntil => _current.Certificate.TargetCertificate.NotAfter.ToUniversalTime();

    /// <summary>The number of trusted CAs: two during a rotation.</summary>
    public int TrustedAuthorities => _current.Trusted.Count;

    /// <summary>A message with a remedy if an outbound connection recently failed on an untrusted certificate; otherwise null.</summary>
    public string? Fault => _rejection is { } last && _time.GetElapsedTime(last.At) < RejectionLifetime
        ? $"the certificate of the agent at {last.Peer} is not trusted: " + (_readFault
            ?? "it is from another certificate authority, or a clock is wrong. If this lasts, compare the nodes' clocks and restart that agent")
        : null;

    internal Credentials Current => _current;

    /// <summary>The time used to validate certificates.</summary>
    internal DateTimeOffset Now => _time.GetUtcNow();

    /// <summary>Loads the cluster's CA, or creates it if this is the first agent, and issues the agent's certificate.</summary>
    /// <param name="address">The agent's address. Peers that connect to the agent accept its certificate only for this address.</param>
    /// <exception cref="JournalException">The record can't be read.</exception>
    /// <exception cref="FormatException">The record does not contain a valid CA.</exception>
    public static async Task<AgentCertificates> OpenAsync(ISharedRecord record, string node, IPAddress address, CertificateTimings times,
        TimeProvider time, ILogger log, CancellationToken cancellationToken)
    {
        var certificates = new AgentCertificates(record, node, address, times, time, log);
        await certificates.UpdateAuthorityAsync(authority => authority, cancellationToken);
        certificates.Renew();
        return certificates;
    }

    /// <summary>Periodically reloads the CA and renews the certificate. Returns normally when cancelled.</summary>
    /// <remarks>
    /// A failed handshake may mean that the record was recreated or restored, so the agent reads it early. Only the record decides what is trusted. The agent
    /// never writes its old authority back, because emptying the record is how an operator revokes one.
    /// </remarks>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // Any client of the port can make a handshake fail, so the early reads are rate-limited.
        var backoff = new Backoff(TimeSpan.FromSeconds(2), TimeSpan.FromMinutes(1));
        var failures = 0L;
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                var startedAt = _time.GetTimestamp();
                await _handshakeFailed.WaitAsync(failures, _times.RefreshInterval, _time, cancellationToken);
                failures = _handshakeFailed.Count;
                if (_time.GetElapsedTime(startedAt) > RejectionLifetime)
                    backoff.Reset();
                await RefreshAsync(cancellationToken);
                await NoThrow.Delay(backoff.Next(), _time, cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
        }
    }

    /// <summary>Starts a CA rotation. The agents complete it automatically, without dropping connections.</summary>
    /// <exception cref="JournalException">The record can't be read.</exception>
    public async Task RotateAuthorityAsync(CancellationToken cancellationToken)
    {
        await UpdateAuthorityAsync(authority => authority.Rotate(_time.GetUtcNow(), _times), cancellationToken);
        Renew();
    }

    /// <param name="peer">The peer of an outbound connection; null for an inbound one, which may come from any program.</param>
    internal void OnHandshakeFailed(ConnectionRefusal refusal, IPAddress? peer)
    {
        if (refusal is ConnectionRefusal.ForeignCertificate && peer is not null)
            _rejection = new Rejection(peer, _time.GetTimestamp());
        // A peer that rejects this agent's certificate just ends the handshake.
        if (refusal is ConnectionRefusal.ForeignCertificate or ConnectionRefusal.NoHandshake)
            _handshakeFailed.Raise();
    }

    /// <summary>Reloads and maintains the CA, and renews the certificate if due. Runs every <see cref="CertificateTimings.RefreshInterval"/>.</summary>
    internal async Task RefreshAsync(CancellationToken cancellationToken)
    {
        try
        {
            await UpdateAuthorityAsync(authority => authority.Maintain(_time.GetUtcNow(), _times), cancellationToken);
            _readFault = null;
            _failures.Reset();
        }
        catch (Exception e) when (e is JournalException or FormatException)
        {
            _readFault = $"the cluster's certificate authority can't be read: {e.Message}";
            if (_failures.RecordFailure())
                _log.LogWarning("remoting: the cluster's certificate authority can't be read: {Reason}", e.Message);
        }
        Renew();
    }

    /// <summary>Reads the CA, applies <paramref name="change"/>, writes the result back if it differs, and starts using it.</summary>
    private async Task UpdateAuthorityAsync(Func<ClusterAuthority, ClusterAuthority> change, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < MaxWriteAttempts; attempt++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var stored = await _record.ReadAsync(cancellationToken);
            var before = stored is null ? null : ClusterAuthority.Decode(stored.Value.Span);
            var after = before is null ? ClusterAuthority.Create(_time.GetUtcNow()) : change(before);
            if (after == before || await _record.TryWriteAsync(after.Encode(), stored?.Version ?? 0, cancellationToken))
            {
                lock (_renewalLock)
                    _authority = after;
                return;
            }
        }
        throw new JournalException("write the certificate authority", "the cluster store does not accept the write", isTransient: true);
    }

    private void Renew()
    {
        var now = _time.GetUtcNow();
        lock (_renewalLock)
        {
            if (_certificate is null || _certificate.NotAfter.ToUniversalTime() - now < _times.Lifetime / 2
                || !_authority.IsCurrentIssuer(_certificate, now))
                _certificate = _authority.Issue(_node, _address, now, _times);
            // Offline: a chain is never completed from the network.
            _current = new Credentials(SslStreamCertificateContext.Create(_certificate, null, offline: true), _authority.Trusted);
        }
    }

    private sealed record Rejection(IPAddress Peer, long At);
}
