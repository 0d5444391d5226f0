<!--
  Generic types that KubernetesClient's serializers instantiate at run time, for a kubeconfig and its credential plugin. Name only constructors: a method
  that is named here is compiled for every instantiation of its type in the agent.
-->
<Directives xmlns="http://schemas.microsoft.com/netfx/2013/01/metadata">
  <Application>
    <Assembly Name="System.Private.CoreLib">
      <Type Name="System.Collections.Generic.List`1[[System.Object,System.Private.CoreLib]]">
        <Method Name=".ctor" />
      </Type>
      <Type Name="System.Collections.Generic.Dictionary`2[[System.Object,System.Private.CoreLib],[System.Object,System.Private.CoreLib]]">
        <Method Name=".ctor" />
      </Type>
    </Assembly>
    <Assembly Name="System.Text.Json">
      <Type Name="System.Text.Json.Serialization.Converters.NullableConverter`1[[System.DateTime,System.Private.CoreLib]]">
        <Method Name=".ctor" />
      </Type>
      <Type Name="System.Text.Json.Serialization.Converters.DictionaryOfTKeyTValueConverter`3[
        [System.Collections.Generic.Dictionary`2[[System.String,System.Private.CoreLib],[System.Boolean,System.Private.CoreLib]],System.Private.CoreLib],
        [System.String,System.Private.CoreLib],[System.Boolean,System.Private.CoreLib]]">
        <Method Name=".ctor" />
      </Type>
    </Assembly>
  </Application>
</Directives>
