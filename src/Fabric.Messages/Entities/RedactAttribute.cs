namespace Fabric.Messages;

/// <summary>Classifies a stored string, so that redaction gives it the same pseudonym everywhere.</summary>
/// <remarks>
/// Only plain strings need the attribute: values such as <see cref="NodeName"/> and <see cref="IpAddress"/> are recognized by their type. An
/// unmarked string of one lower-case word counts as a name, and a longer one as free text. So a missing attribute leaks nothing.
/// </remarks>
/// <param name="values">The classification of a string, or of the strings in a collection.</param>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Struct | AttributeTargets.Class)]
public sealed class RedactAttribute(Sensitive values) : Attribute
{
    public Sensitive Values => values;

    /// <summary>The classification of a dictionary's keys.</summary>
    public Sensitive Keys { get; init; }
}

/// <summary>The kinds of stored values that redaction tells apart.</summary>
public enum Sensitive
{
    /// <summary>Free text. Addresses, ids, known names and unknown words are replaced.</summary>
    Text,

    /// <summary>Harmless, and kept as it is.</summary>
    No,

    /// <summary>A keyword, and no name that a user chooses. It is never replaced by the pseudonym of a pod with the same name.</summary>
    Identifier,

    /// <summary>A sentence that may name Kubernetes objects by kind, namespace and name.</summary>
    Description,

    Node,
    Namespace,
    Pod,

    /// <summary>A pod as NAMESPACE/NAME, followed by @NETWORK on a virtual network.</summary>
    PodKey,

    /// <summary>NAME or NAMESPACE/NAME.</summary>
    Service,

    /// <summary>The name of any other object, or of a device.</summary>
    Name,

    /// <summary>A port's number or name.</summary>
    Port,

    Network,
    Uid,

    /// <summary>A label's value.</summary>
    Label,

    /// <summary>A label selector, or a text that contains one.</summary>
    Selector,

    /// <summary>A DNS name, a pattern such as <c>*.example.org</c>, or several of them with commas between.</summary>
    Domain,

    /// <summary>The id of a flow's interned text.</summary>
    FlowId,
}
