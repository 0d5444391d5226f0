namespace Fabric.EndToEnd.Model;

/// <summary>A step of the model-based test.</summary>
internal abstract record Operation;

/// <param name="IsRecreated">Whether the object is deleted first.</param>
internal sealed record PutPolicy(string Name, ModelPolicy Policy, bool IsRecreated = false) : Operation;

internal sealed record DeletePolicy(string Name) : Operation;

/// <summary>Creates a Pod. One of the same name is deleted by force, and its sandbox stays.</summary>
internal sealed record ReplacePod(string Name, string App, int Node, AddressSource Source = AddressSource.NodeCidr) : Operation;

internal enum AddressSource
{
    NodeCidr,
    Block,

    /// <summary>The claim of the pod's name. An old sandbox that has it is deleted, after the new one was refused.</summary>
    Claim,
}

internal sealed record DeleteOldSandboxes : Operation;

internal sealed record Relabel(string Name, string App) : Operation;

/// <summary>Resolves a name, and opens the long connections that are allowed.</summary>
/// <param name="Expires">Whether the answer expires at once, or never.</param>
internal sealed record Visit(string Pod, string Name, bool Expires = true) : Operation;

internal sealed record SetEgressIp(bool Exists) : Operation;

internal sealed record SetService(ServiceFault Fault) : Operation;

/// <summary>The mistakes that keep the Service from working.</summary>
internal enum ServiceFault
{
    None,
    Selector,
    Port,
    TargetPort,
}

internal sealed record RestartAgent(int Node) : Operation;

internal sealed record RestartSwitch(int Node) : Operation;

internal sealed record DeleteClusterStore : Operation;
