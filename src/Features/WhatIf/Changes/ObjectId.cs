namespace Fabric.WhatIf;

/// <summary>Identifies a Kubernetes object.</summary>
/// <param name="Namespace">Null if the kind is cluster-scoped.</param>
public sealed record ObjectId(string Kind, string? Namespace, string Name)
{
    public string Key() => Namespace is null ? Name : $"{Namespace}/{Name}";

    public override string ToString() => $"{Kind} {Key()}".TrimEnd();
}
