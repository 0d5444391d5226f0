namespace Fabric.Messages;

/// <summary>Says what a stored text is, so that redaction gives it the same pseudonym everywhere.</summary>
/// <remarks>
/// Only plain strings need it. Values such as <see cref="NodeName"/> and <see cref="IpAddress"/> are known by their type. Of a text without it,
/// redaction keeps only Fabric's own words, so forgetting it leaks nothing.
/// </remarks>
/// <param name="values">Of a string, or of the strings in a collection.</param>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Struct | AttributeTargets.Class)]
public sealed class RedactAttribute(Sensitive values) : Attribute
{
    public Sensitive Values => values;

    /// <summary>Of a dictionary's keys.</summary>
    public Sensitive Keys { get; init; }
}

/// <summary>The kinds of stored values that redaction tells apart.</summary>
public enum Sensitive
{
    /// <summary>Any text. It loses addresses, ids, known names and unknown words.</summary>
    Text,

    /// <summary>Harmless, and kept as it is.</summary>
    No,

    /// <summary>As a rule one of Fabric's own words. It never gets the pseudonym of a pod that has the same name.</summary>
    Identifier,

    /// <summary>A sentence that may name Kubernetes objects by kind, namespace and name.</summary>
    Description,

    Node,
    Namespace,
    Pod,

    /// <summary>NAMESPACE/NAME, and @NETWORK on a virtual network.</summary>
    PodKey,

    /// <summary>NAME or NAMESPACE/NAME.</summary>
    Service,

    Network,
    Uid,

    /// <summary>A label's value.</summary>
    Label,

    /// <summary>A label selector, or a text that contains one.</summary>
    Selector,

    /// <summary>A DNS name, a pattern such as <c>*.example.org</c>, or several of them with commas between.</summary>
    Domain,

    /// <summary>A number that stands for a flow's text.</summary>
    FlowId,
}
