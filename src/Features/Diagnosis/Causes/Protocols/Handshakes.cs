using System.Collections.Immutable;

namespace Fabric.Diagnosis.Causes;

/// <summary>What the causes above the transport have in common.</summary>
internal static class Handshakes
{
    /// <summary>The probe can't tell the endpoints of a Service apart, so such a finding covers all of them.</summary>
    public static Finding Explain(Case c, Cause cause, object subject, string reason, params ImmutableArray<string> evidence) =>
        c.Explain((c.Server, subject), reason) with
    {
        Cause = cause, Leg = c.IsWithoutFailure ? null : c.Leg, IsIntermittent = false, Evidence = evidence,
    };
}
