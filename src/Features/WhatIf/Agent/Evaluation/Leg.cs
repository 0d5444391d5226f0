using Fabric.Diagnosis;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>How a request's connections fare at one server, or at a Service that has none for them.</summary>
/// <param name="Server">Null if no endpoint is reached.</param>
/// <param name="Port">The server's port.</param>
internal sealed record Leg(End Client, End? Server, ushort Port, Failure? Failure = null)
{
    /// <summary>The verdict of the client's policies; null if none selects it.</summary>
    public PolicyVerdict? Egress { get; init; }

    /// <summary>The same for the server's.</summary>
    public PolicyVerdict? Ingress { get; init; }

    /// <summary>The same for legs of different stages that lead to the same place.</summary>
    public string Key => Server?.Pod?.Workload ?? $"{Server?.Address}";
}

/// <param name="Remedy">Null for a denial, whose remedy depends on who may see it.</param>
internal sealed record Failure(Cause Cause, string Reason, string? Remedy = null)
{
    /// <summary>False if the connection may work all the same, depending on something that is not known.</summary>
    public bool IsCertain { get; init; } = true;

    /// <summary>The verdict, if policies deny it.</summary>
    public PolicyVerdict? Denial { get; init; }

    /// <summary>The fields of the Service that decide, as parts of their paths.</summary>
    public string[] ServiceFields { get; init; } = [];
}
