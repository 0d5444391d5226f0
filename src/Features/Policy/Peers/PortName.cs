using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A named container port in a rule, written as <c>http/tcp</c>, or <c>http</c> for every protocol.</summary>
/// <param name="Protocol">An IP protocol number; null: any.</param>
public readonly record struct PortName(string Name, byte? Protocol = null)
{
    public bool Matches(NamedPort port) => port.Name == Name && (Protocol is null || Protocol == port.Port.Protocol);

    public override string ToString() => Protocol is { } protocol ? $"{Name}/{PortRange.All(protocol)}" : Name;
}
